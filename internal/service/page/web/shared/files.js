// Where the page finds what it loads beside its modules: on the server that
// serves it, on any web host, or within itself when it is a single file.

/**
 * The contents of a page that is a single file, by path; unpack.js makes it.
 * @type {Map<string, Uint8Array<ArrayBuffer>> | undefined}
 */
const within = /** @type {any} */ (globalThis).vecheFiles;

/**
 * @param {string} path from the top of the site: "web/shared/text/en.json"
 * @param {(share: number) => void} [progress] gets the share that has arrived, if that is known
 * @returns {Promise<Uint8Array<ArrayBuffer>>}
 */
async function bytes(path, progress) {
  const own = within && within.get(path);
  if (own) return own;
  if (within) throw new Error(`${path} is not in this file`);
  const r = await fetch(new URL("../../" + path, import.meta.url));
  if (!r.ok) throw new Error(`${path}: ${r.status} ${r.statusText}`);
  const length = Number(r.headers.get("Content-Length"));
  // If the browser unpacks the file, its length is not that of the chunks.
  if (!progress || !r.body || !length || r.headers.has("Content-Encoding"))
    return new Uint8Array(await r.arrayBuffer());
  const reader = r.body.getReader();
  const chunks = [];
  for (let arrived = 0; ;) {
    const { value } = await reader.read();
    if (!value) return new Uint8Array(await new Blob(chunks).arrayBuffer());
    chunks.push(value);
    arrived += value.length;
    progress(arrived / length);
  }
}

/** Returns a file of a part. The model's part comes with its build. @param {string} path */
const read = async (path) =>
  new TextDecoder().decode(await bytes((path.startsWith("model/") ? "built/" : "web/") + path));

/**
 * A text of the page: json("shared/text/en.json"), json("model/scenes/two-masters.ru.json").
 * @param {string} path with its part
 * @returns {Promise<any>} fails when it does not exist
 */
export async function json(path) {
  return JSON.parse(await read(path));
}

/** The style sheets that were added. @type {Map<string, Promise<void>>} */
const added = new Map();

/**
 * Adds a style sheet of the page after those that it has; once, however often it
 * is asked for.
 * @param {string} path with its part: "model/more.css"
 * @returns {Promise<void>} fails when it does not exist
 */
export function style(path) {
  const add = async () => {
    const sheet = new CSSStyleSheet();
    sheet.replaceSync(await read(path));
    document.adoptedStyleSheets.push(sheet);
  };
  return added.get(path) ?? added.set(path, add()).get(path) ?? Promise.resolve();
}

/**
 * The model, compiled. It is stored as gzip; our server says so and the browser
 * unpacks it, other hosts leave that to us.
 * @param {"model" | "lab"} name lab: with rules that can be left out
 * @param {(share: number) => void} [progress]
 * @returns {Promise<WebAssembly.Module>}
 */
export async function module(name, progress) {
  let b = await bytes(`built/${name}.wasm.gz`, progress);
  if (b[0] === 0x1f) {
    const plain = new Blob([b]).stream().pipeThrough(new DecompressionStream("gzip"));
    b = new Uint8Array(await new Response(plain).arrayBuffer());
  }
  return WebAssembly.compile(b);
}

/** A short name of exactly this model, for links; "" when it is not built. */
export const build = async () => {
  try {
    return /** @type {string} */ (
      JSON.parse(new TextDecoder().decode(await bytes("built/build.json"))).id
    );
  } catch {
    return "";
  }
};
