// Package install tests each way of installing Veche, outside the checkout. Run it with
// make test-install; it needs Linux, git, make, tar, dpkg-deb, rebar3, mix, and Debian's Python with pip.
// The test of the images also needs unshare, ip, and the right to make user namespaces.
// The test of publishing needs gh, buildah, skopeo, curl and micromamba.
// The package also tests what .ci/run selects, and the progress of make demo.
package install
