# What the workflows in .github run: see CONTRIBUTING.md. The Makefile includes this file.
# GitHub sets the variables that begin with GITHUB_. Each target can be repeated after a failure.
.PHONY: ci publish-files publish-release publish-image publish-hex tagged-files have-version

# The programs of a release are built with this Go, which the go command downloads if it is another one.
RELEASE_GO = go1.27.5
PROJECT = $(GITHUB_SERVER_URL)/$(GITHUB_REPOSITORY)
MAJOR = $(filter-out v0 v1,$(firstword $(subst ., ,$(VERSION))))
PUBLIC_MODULE = $(PROJECT:https://%=%)$(MAJOR:%=/%)
REGISTRY = ghcr.io
IMAGE = $(REGISTRY)/$(shell echo '$(GITHUB_REPOSITORY)' | tr '[:upper:]' '[:lower:]')
HEX_API = https://hex.pm/api
OUT = $(CURDIR)/bin/publish
TAG_REF = refs/tags/$(VERSION)
PRERELEASE = $(findstring -,$(VERSION))
# The pages of the main branch mean the latest release. That is the highest version, and never a pre-release.
LATEST = $(if $(wildcard $(OUT)/latest),true,false)
# A pre-release counts only until the first other release.
NEWEST = git -c versionsort.suffix=- tag --list --sort=-version:refname 'v[0-9]*' | \
	awk 'NR == 1 { first = $$0 } !/-/ { first = $$0; exit } END { print first }'

##@ Publish
# In a job's container the checkout belongs to another user, whom git does not trust.
## run .ci/run in a workflow; STAGES=all selects the release check
ci:
	chown -R "$$(id -u):$$(id -g)" .
	env -u MAKELEVEL -u MFLAGS -u GOFLAGS .ci/run $(STAGES)

# PyPI has names for only these kinds of pre-release.
have-version:
	@echo '$(VERSION)' | grep -qE '^v[0-9]+\.[0-9]+\.[0-9]+(-(alpha|beta|rc)\.[0-9]+)?$$' || \
		{ echo 'VERSION must be like v0.1.0, or like v0.1.0-rc.1 with alpha, beta or rc.' >&2; exit 2; }
	@echo '$(PROJECT)' | grep -qE '^https://[^/]+/[^/]+/[^/]+$$' || \
		{ echo 'Set GITHUB_SERVER_URL=https://github.com and GITHUB_REPOSITORY=OWNER/NAME, as GitHub does.' >&2; exit 2; }

## make the tag VERSION unless it exists, and build its files into bin/publish; sends nothing
publish-files: have-version
	@if git rev-parse --quiet --verify $(TAG_REF) >/dev/null; then \
		git cat-file -e $(TAG_REF):deploy/go-version 2>/dev/null || \
			{ echo 'The tag $(VERSION) exists, but has no checksums of programs. Choose another VERSION.' >&2; exit 2; }; \
		echo "::notice::The tag $(VERSION) exists. This run completes that release, of $$(git rev-parse --short $(TAG_REF)^)."; \
	else \
		go run ./internal/dev/release -module '$(PUBLIC_MODULE)' -version $(VERSION) -project '$(PROJECT)' \
			-image '$(IMAGE)' -go '$(RELEASE_GO)' $(if $(filter true,$(PYPI)),-pypi) $(if $(filter true,$(HEX)),-on-hex); \
	fi
	rm -rf '$(OUT)' && mkdir -p '$(OUT)'
	git bundle create --quiet '$(OUT)/tag.bundle' $(TAG_REF) ^$(TAG_REF)^
	@set -e; tree=$$(mktemp -d); trap 'rm -rf "$$tree"' EXIT; \
	git archive --output "$$tree/tag.tar" $(TAG_REF); tar -C "$$tree" -xf "$$tree/tag.tar"; \
	$(MAKE) --no-print-directory -C "$$tree" tagged-files VERSION=$(VERSION) OUT='$(OUT)'
	@[ "$$($(NEWEST))" = $(VERSION) ] || \
		{ rm -r '$(OUT)/site' && echo "::notice::The site stays as it is, since it shows $$($(NEWEST))."; }
	@[ "$$($(NEWEST))" != $(VERSION) ] || [ -n '$(PRERELEASE)' ] || touch '$(OUT)/latest'
	@[ '$(PYPI)' = true ] || echo '::notice::PyPI is skipped. To set it up, see CONTRIBUTING.md.'
	@[ '$(HEX)' = true ] || echo '::notice::Hex is skipped. To set it up, see CONTRIBUTING.md.'

# publish-files runs this target in the tagged tree. The image has no step that runs a program, so it needs no emulator.
tagged-files: dist site
	go run ./internal/dev/release -collect '$(OUT)' -project '$(PROJECT)' -version $(VERSION) -programs bin/programs
	mkdir '$(OUT)/wheels' && cp dist/*.whl '$(OUT)/wheels' && cp dist/veche* '$(OUT)/release' && mv bin/site '$(OUT)'
	cd '$(OUT)/release' && sha256sum veche* >SHA256SUMS
	@set -e; store=$$(mktemp -d); buildah="buildah --root $$store/root --runroot $$store/run --storage-driver vfs"; \
	trap '$$buildah rmi --all >/dev/null; rm -rf "$$store"' EXIT; \
	for p in $(filter linux/%,$(PLATFORMS)); do \
		echo "building the image for $$p"; $(call image_context,bin/programs/$$p/veche); \
		$$buildah build --quiet --isolation chroot --platform $$p --timestamp 0 --manifest veche \
			--label org.opencontainers.image.source='$(PROJECT)' --label org.opencontainers.image.version=$(VERSION) \
			--label org.opencontainers.image.licenses=Apache-2.0 -f deploy/container/Containerfile bin/image; \
	done; \
	$$buildah manifest push --quiet --all veche 'oci:$(OUT)/image:$(VERSION)'

# Without --repo, gh refuses a tag that is only in the checkout.
GH_RELEASE = gh release --repo $(GITHUB_REPOSITORY)
# GitHub shows a new draft late (cli/cli#6599), so each command that looks the draft up is repeated after these seconds.
PAUSES = 2 5 15 40
# The tag is pushed only when a draft has all files that it names. A release that is no draft never changes.
## push the tag, and publish its files as a release; needs gh
publish-release: have-version
	git fetch --quiet '$(OUT)/tag.bundle' $(TAG_REF):$(TAG_REF)
	@set -e; patiently() { for pause in $(PAUSES); do "$$@" && return; sleep $$pause; done; "$$@"; }; \
	draft=$$(gh api --paginate "repos/$(GITHUB_REPOSITORY)/releases" --jq '.[] | select(.tag_name == "$(VERSION)") | .draft'); \
	[ "$$draft" != false ] || { echo '::notice::The release $(VERSION) is published already.'; exit; }; \
	[ -n "$$draft" ] || $(GH_RELEASE) create $(VERSION) --draft --title $(VERSION) --notes-file '$(OUT)/notes.md' \
		$(if $(PRERELEASE),--prerelease); \
	echo 'Uploading the files.'; patiently $(GH_RELEASE) upload $(VERSION) --clobber '$(OUT)'/release/*; \
	git push origin $(TAG_REF); \
	patiently $(GH_RELEASE) edit $(VERSION) --draft=false --latest=$(LATEST)

## push the image, with the token in REGISTRY_TOKEN; needs skopeo
publish-image: have-version
	@set -e; dir=$$(mktemp -d); trap 'rm -rf "$$dir"' EXIT; export REGISTRY_AUTH_FILE="$$dir/auth.json"; \
	printf %s "$$REGISTRY_TOKEN" | skopeo login --username "$$GITHUB_ACTOR" --password-stdin '$(REGISTRY)'; \
	for tag in $(VERSION) $(if $(filter true,$(LATEST)),latest); do \
		skopeo copy --all --retry-times 3 'oci:$(OUT)/image:$(VERSION)' "docker://$(IMAGE):$$tag"; \
	done

# The package is the same in every run, so its checksum tells whether Hex has this one.
HEX_PACKAGE = $(OUT)/hex/veche-$(VERSION:v%=%).tar
HEX_CURL = curl --silent --show-error --max-time 300 --header 'Accept: application/json'
## publish the package on Hex, with the key in HEX_API_KEY
publish-hex: have-version
	@[ -n "$$HEX_API_KEY" ] || { echo 'The secret HEX_API_KEY is missing; see CONTRIBUTING.md.' >&2; exit 2; }
	@set -e; sum=$$(sha256sum <'$(HEX_PACKAGE)'); \
	known=$$($(HEX_CURL) '$(HEX_API)/packages/veche/releases/$(VERSION:v%=%)'); \
	case $$known in *"$${sum%% *}"*) echo '::notice::Hex has $(VERSION) already.'; exit ;; esac; \
	printf 'Authorization: %s\n' "$$HEX_API_KEY" | $(HEX_CURL) --fail-with-body --header @- \
		--header 'Content-Type: application/octet-stream' --data-binary '@$(HEX_PACKAGE)' \
		'$(HEX_API)/packages/veche/releases?replace=false' || \
		{ echo 'If Hex has answered 401, the key may have expired; by default it lasts 30 days.' >&2; exit 1; }
