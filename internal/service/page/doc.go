// Package page is what a browser shows of Veche: the interactive model, the
// paper's Figures 4 and 5, and the live dashboard of a real cluster. It holds the
// files, serves them, and writes them into a folder for any web host.
//
// What it must never do: fetch anything from elsewhere, or let a name or a key
// that came from a cluster become markup.
//
// The dashboard is in web/dashboard, and the drawings that both pages use are in web/shared. The model's page
// belongs to its layer, in internal/sim/model/web. The model's build copies it to built/model, and the paths of its
// imports begin there.
//
// Where to start reading: web/shared/types.js says what the parts say to each other, and web/dashboard/live.js is the
// dashboard's page.
package page
