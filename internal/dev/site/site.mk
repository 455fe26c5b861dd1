.PHONY: site test-site
# The tools of the site are kept with those of .ci/run.
MDBOOK_VERSION = 0.5.2
LYCHEE_VERSION = 0.23.0
# use_tool NAME,VERSION puts that version of a program on the path, from conda-forge if it is missing.
use_tool = dir="$${XDG_CACHE_HOME:-$$HOME/.cache}/veche-ci/$(1)-$(2)"; PATH="$$dir/bin:$$PATH"; \
	$(1) --version 2>/dev/null | grep -q '[ v]$(2)$$' || \
	{ command -v micromamba >/dev/null && micromamba create -y -q -p "$$dir" -c conda-forge $(1)=$(2); } || \
	{ echo 'The rest needs $(1) $(2). Install micromamba, or run: cargo install --locked $(1)@$(2)' >&2; exit 1; }

##! write the manual and the model as a site, and the model as one file
site: model
	rm -rf bin/site bin/book && mkdir -p bin
	$(VECHE) model --site bin/site --file bin/veche-model.html
	sed 's,<a id="manual" \(.*\) hidden>,<a id="manual" href="../" \1>,' bin/site/index.html >bin/site/linked && mv bin/site/linked bin/site/index.html
	go run ./internal/dev/site bin/book/src && cp internal/dev/site/book.toml internal/dev/site/site.css internal/dev/site/site.js bin/book
	mkdir bin/book/theme && cp internal/service/page/web/shared/icon.svg bin/book/theme/favicon.svg
	@$(call use_tool,mdbook,$(MDBOOK_VERSION)); mdbook build bin/book
	mv bin/site bin/book/book/model && mv bin/book/book bin/site && rm -r bin/book
	@echo 'bin/site now has the manual, and the model below it. Try: python3 -m http.server -b 127.0.0.1 -d bin/site'
# The model's #s= names a scene. The other excluded links are a server's, which replay.html replaces or hides in a site.
## check the links and anchors of the site, and that it loads nothing from other hosts
test-site: site
	@$(call use_tool,lychee,$(LYCHEE_VERSION)); \
	lychee --offline --include-fragments --no-progress --root-dir "$(CURDIR)/bin/site" \
		--exclude '/model/index\.html#s=' --exclude '/bin/site/model/(model|status|metrics|leader|cluster)(\?once)?$$' 'bin/site/**/*.html'
	! grep -rnoE --include='*.html' --include='*.css' '(<[a-z]+ [^>]*src=|<link [^>]*href=|url\(|@import ).?(https?:)?//[^ ]*' bin/site
