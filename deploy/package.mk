# Installing, releasing and packaging: see docs/start/install.md. The Makefile includes this file.
.PHONY: install release image image-files programs have-python dist cross test-install

# The tag of a release, or else the commit. Without --git-dir, git could find the user's own repository further up.
DESCRIBE = git --git-dir=.git describe
VERSION = $(shell $(DESCRIBE) --exact-match --match 'v[0-9]*' --dirty 2>/dev/null || \
	echo v0.0.0-dev+$$($(DESCRIBE) --always --exclude '*' --dirty=.changed 2>/dev/null || echo source))
# Stack traces and profiles do not need the symbols. The packages for Erlang and Python build with the same flags.
GOBUILD = CGO_ENABLED=0 go build -trimpath -ldflags '-s -w -X main.release=$(VERSION)'
PLATFORMS = linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
LIBRARY_PLATFORMS = windows/amd64 linux/386
# The pages, and the files to which they link.
MANUAL = LICENSE *.md docs deploy clients examples
# What the commands on those pages leave beside them, private keys included.
LEFTOVERS = certs '*.key' '*.veche' 'data-*' _build priv __pycache__ '*.beam'
NFPM = CGO_ENABLED=0 go run -trimpath github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0

# The first of the usual directories that is on the PATH and can be written or made.
USUAL_BIN = $(shell own="$$(go env GOPATH | cut -d: -f1)/bin"; for d in "$$own" "$$HOME/.local/bin" /usr/local/bin; do \
	if echo ":$$PATH:" | grep -qF ":$$d:" && { [ -w "$$d" ] || [ ! -e "$$d" ]; }; then echo "$$d"; exit; fi; done; echo "$$own")
BINDIR = $(if $(PREFIX),$(patsubst ~/%,$(HOME)/%,$(PREFIX)/bin),$(or $(shell go env GOBIN),$(USUAL_BIN)))

##@ Install and release
##! install the program; PREFIX selects the place
install: build
	mkdir -p "$(DESTDIR)$(BINDIR)"
	install -m 755 bin/veche "$(DESTDIR)$(BINDIR)/veche"
	@[ -n "$(DESTDIR)" ] || [ "$$(command -v veche)" = "$(BINDIR)/veche" ] || echo 'To run it as veche: export PATH="$(BINDIR):$$PATH"'

## give the module its public path for a release
release: ; @go run ./internal/dev/release -module '$(MODULE)' -version '$(VERSION)'

# The licences and notices of all that the program links, which must accompany it. Some
# distributions of Go lack its licence; x/sys has the same.
.PHONY: bin/THIRD-PARTY.txt
bin/THIRD-PARTY.txt:
	mkdir -p bin
	@set -e; modules=$$(for p in $(PLATFORMS); do CGO_ENABLED=0 GOOS=$${p%/*} GOARCH=$${p#*/} \
		go list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/veche || exit; done); \
	{ echo "Go $$(go list -m -f '{{.Dir}}' golang.org/x/sys)"; echo "$$modules" | sort -u; } | while read -r name dir; do \
		printf '\n======== %s ========\n\n' "$$name"; \
		find "$$dir" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) -exec cat {} + | grep '' || \
			{ echo "$$name has no licence file" >&2; exit 1; }; \
	done >$@

# image_context PROGRAM fills bin/image with what deploy/container/Containerfile copies.
image_context = rm -rf bin/image; mkdir -p bin/image/data bin/image/links; \
	cp $(1) LICENSE bin/THIRD-PARTY.txt bin/image; ln -s /veche bin/image/links/etcd; chmod -R u=rwX,go=rX bin/image
BUILD = podman build --timestamp 0
## build the container image
image: build bin/THIRD-PARTY.txt
	set -e; $(call image_context,bin/veche)
	$(BUILD) -f deploy/container/Containerfile -t veche bin/image

# The files are laid out for /usr/local: see docs/elect/containers.md. Without ARCH, they are for this processor.
## build the program for an application's image; ARCH selects the processor
image-files: bin/THIRD-PARTY.txt
	rm -rf bin/image-files && mkdir -p bin/image-files/share/doc/veche
	$(LAZY_GC) GOOS=linux GOARCH=$(ARCH) $(GOBUILD) -o bin/image-files/bin/veche ./cmd/veche
	cp LICENSE bin/THIRD-PARTY.txt bin/image-files/share/doc/veche

# The tag of a published release names the Go that has built its programs. With that Go and none of this machine's
# settings, they come out the same byte for byte, and so have the checksums of the tag.
ifneq ($(wildcard deploy/go-version),)
programs dist: export GOTOOLCHAIN = $(shell cat deploy/go-version)
programs dist: export GOFLAGS = -trimpath -buildvcs=false $(RELEASE_FLAGS)
programs dist: export GOAMD64 = v1
programs dist: export GOARM64 = v8.0
programs dist: export GOFIPS140 = off
programs dist: export GOEXPERIMENT =
endif
## build the program for all PLATFORMS into bin/programs
programs: model bin/THIRD-PARTY.txt
	@echo '$(VERSION)' | grep -qE '^v?[0-9]+\.[0-9]+\.[0-9]+([-+][-+.0-9A-Za-z]+)?$$' || { echo 'VERSION must be like v0.1.0' >&2; exit 2; }
	rm -rf bin/programs && mkdir -p bin/programs && cp LICENSE bin/THIRD-PARTY.txt bin/programs
	@set -e; for p in $(PLATFORMS); do \
		echo "building the program for $$p"; \
		$(LAZY_GC) GOOS=$${p%/*} GOARCH=$${p#*/} $(GOBUILD) -o bin/programs/$$p/veche ./cmd/veche; \
	done

have-python: ; @command -v python3 >/dev/null || { echo 'The wheels need Python 3.9 or later: apt install python3.' >&2; exit 2; }
# bin/package holds the files of one platform at a time.
## build archives and packages into dist
dist: have-python programs build
	rm -rf dist bin/package && mkdir -p dist/hex bin/package/completions bin/package/doc
	for shell in bash zsh fish; do bin/veche completion $$shell >bin/package/completions/veche.$$shell || exit; done
	tar -cf - $(addprefix --exclude=,$(LEFTOVERS)) $(MANUAL) | tar -C bin/package/doc -xf -
	cp bin/THIRD-PARTY.txt bin/package/doc
	chmod -R u=rwX,go=rX bin/package/doc
	cp -R LICENSE deploy/systemd bin/package
	sed 's|/usr/local/bin/|/usr/bin/|' deploy/systemd/veche.service >bin/veche.service
	@set -e; for p in $(PLATFORMS); do \
		os=$${p%/*} arch=$${p#*/}; name=veche_$(VERSION:v%=%)_$${os}_$$arch; echo "packing $$name"; \
		cp bin/programs/$$p/veche bin/package; \
		cp -R bin/package dist/$$name; tar -C dist -czf dist/$$name.tar.gz $$name; rm -r dist/$$name; \
		[ $$os != linux ] || ARCH=$$arch VERSION=$(VERSION) $(NFPM) package --config deploy/deb/nfpm.yaml --target dist/$$name.deb; \
		python3 clients/python/backend/veche_wheel.py dist $(VERSION) $$p bin/package/veche LICENSE bin/THIRD-PARTY.txt; \
	done
	CGO_ENABLED=0 go run -trimpath ./internal/dev/release -hex dist/hex -version $(VERSION) -programs bin/programs
	rm -r bin/package
	cd dist && $$(command -v sha256sum || echo shasum -a 256) veche* hex/* >SHA256SUMS && cat SHA256SUMS

# With several packages go build compiles and does not link.
## compile for all platforms
cross:
	@set -e; build() { echo "$$*"; CGO_ENABLED=0 GOOS=$${1%/*} GOARCH=$${1#*/} go build -trimpath . $$2; }; \
	for p in $(LIBRARY_PLATFORMS); do build $$p ./examples/kv; done; \
	for p in $(PLATFORMS); do build $$p ./cmd/veche; done

## test installing and the packages
test-install: ; CGO_ENABLED=0 $(TEST) -trimpath -tags install -v ./test/install
