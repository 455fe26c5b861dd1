// Says why the model's page does not start. It is no module, so that it also runs if those cannot be
// loaded. Its texts are in model.html for the same reason. model.js shows the progress, and removes the notice.
{
  const notice = /** @type {HTMLElement} */ (document.getElementById("loading"));

  /** Replaces the progress by the first failure. @param {string} id of its text @param {unknown} [why] */
  const fail = (id, why = "") => {
    if (!notice.isConnected || notice.role === "alert") return;
    notice.role = "alert";
    for (const part of notice.querySelectorAll("div")) part.hidden = part.id !== id;
    for (const code of notice.querySelectorAll("code")) code.textContent = String(why);
  };

  if (navigator.language.startsWith("ru")) document.documentElement.lang = "ru";
  if (typeof WebAssembly !== "object") fail("loading-wasm");
  addEventListener("unhandledrejection", (e) =>
    fail("loading-failed", e.reason?.message ?? e.reason),
  );
  addEventListener("error", (e) => fail("loading-failed", e.message));
  for (const script of document.scripts)
    script.addEventListener("error", () => fail("loading-failed", script.src)); // or one of its imports
}
