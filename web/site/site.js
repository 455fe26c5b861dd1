// @ts-check
// Connects the pages of the manual with the model. This script lies at the top of the site.
{
  const script = /** @type {HTMLScriptElement} */ (document.currentScript);
  const model = new URL("model/", script.src).href;

  // On a site without the manual, index.html is the model, so shared runs may name that page.
  // No heading has "=" in its anchor.
  if (location.hash.includes("=")) location.replace(model + location.hash);

  const link = document.createElement("a");
  link.className = "model";
  link.href = model;
  link.textContent = "Model";
  document.querySelector(".right-buttons")?.append(link);
}
