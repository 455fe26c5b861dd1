package main

import (
	"bytes"
	"cmp"
	"context"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"slices"

	"github.com/chromedp/cdproto/emulation"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// pictureMoment shows all panels, and rests where a partition has two leaders of which only one
// commits. Each frame gives the panels time to take their sizes.
const pictureMoment = `(async () => {
	const frame = () => new Promise((done) => requestAnimationFrame(done));
	while (!(globalThis.veche?.measures.firstState > 0)) await frame();
	localStorage.setItem("veche.all", "yes");
	dispatchEvent(new Event("resize"));
	await veche.open("two-masters", {lang: "en"});
	const run = veche.run, play = document.getElementById("play");
	if (play.getAttribute("aria-pressed") === "true") play.click();
	while (!run.state.ended && !run.state.failed) run.on(run.state.now + 100);
	run.seek(run.branch.happenings.filter((h) => h.what === "beat")[2].at);
	for (let i = 0; i < 30; i++) veche.frame(), await frame();
	return true;
})()`

// picture writes the README's picture of the model to a file.
func picture(file string) error {
	return inBrowser(func(ctx context.Context, origin string) error {
		_, err := chromedp.Call(ctx, emulation.SetDeviceMetricsOverride, emulation.SetDeviceMetricsOverrideParams{
			Width: 1360, Height: 800, DeviceScaleFactor: 1.25,
		})
		if err != nil {
			return err
		}
		if err := chromedp.Do(ctx, chromedp.Navigate(origin+"/model#s=two-masters")); err != nil {
			return err
		}
		if _, err := chromedp.Run(ctx, chromedp.Evaluate[bool](pictureMoment, chromedp.EvalAwaitPromise)); err != nil {
			return err
		}
		return capture(ctx, file)
	})
}

// capture writes what the browser shows to a small PNG file.
func capture(ctx context.Context, file string) error {
	shot, err := chromedp.Call(ctx, cdppage.CaptureScreenshot, cdppage.CaptureScreenshotParams{})
	if err != nil {
		return err
	}
	full, err := png.Decode(bytes.NewReader(shot.Data))
	if err != nil {
		return err
	}
	var small bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&small, paletted(full)); err != nil {
		return err
	}
	return os.WriteFile(file, small.Bytes(), 0o644)
}

// paletted returns an image in 256 of its colours, which makes its file less than half as large.
// It takes the most frequent ones, but only one of those that are nearly equal.
func paletted(full image.Image) *image.Paletted {
	counts, bounds := map[color.RGBA]int{}, full.Bounds()
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			counts[color.RGBAModel.Convert(full.At(x, y)).(color.RGBA)]++
		}
	}
	const areaMin = 2000 // pixels; such a colour fills a shape, and must be exact
	var palette color.Palette
	taken := map[[3]uint8]bool{}
	for _, c := range slices.SortedFunc(maps.Keys(counts), func(a, b color.RGBA) int {
		return cmp.Or(counts[b]-counts[a], bytes.Compare([]byte{a.R, a.G, a.B}, []byte{b.R, b.G, b.B}))
	}) {
		if near := [3]uint8{c.R / 16, c.G / 16, c.B / 16}; len(palette) < 256 && (counts[c] >= areaMin || !taken[near]) {
			palette, taken[near] = append(palette, c), true
		}
	}
	small := image.NewPaletted(bounds, palette)
	draw.Draw(small, bounds, full, image.Point{}, draw.Src)
	return small
}
