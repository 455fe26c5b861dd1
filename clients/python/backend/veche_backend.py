"""The build backend (PEP 517), which pip runs to install from a git URL or a checkout.

It builds the program with Go, and fails if it cannot, unless VECHE_PLATFORM is none. It downloads nothing.
"""

from __future__ import annotations

import contextlib
import io
import os
import platform
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

import veche_wheel
from veche_wheel import PROGRAM, PROJECT, TAGS

# The version of a source without a release's tag.
_VERSION = "0.1.0"
_TOP = PROJECT.parent.parent

_ADVICE = """With VECHE_PLATFORM=none, the package installs without the program; then put veche on the path
where your application runs. See Veche's docs/start/install.md."""


class _NoProgram(Exception):
    """Says why the program cannot be built."""


def build_wheel(
    wheel_directory: str, config_settings: object = None, metadata_directory: object = None
) -> str:
    version, release = _versions()
    files, target = veche_wheel.modules(), os.environ.get("VECHE_PLATFORM") or _host()
    if target != "none":
        try:
            files[PROGRAM] = _build(target, release)
        except _NoProgram as error:
            url = veche_wheel.published().get(target)
            wheel = f"Install the release's wheel, which needs no Go:\n  pip install {url}\n" if url else ""
            sys.exit(f"veche: the package lacks its program, because {error}\n{wheel}{_ADVICE}")
    return veche_wheel.write(wheel_directory, version, files, target if PROGRAM in files else None)


def build_editable(
    wheel_directory: str, config_settings: object = None, metadata_directory: object = None
) -> str:
    return veche_wheel.write(wheel_directory, _VERSION, {"veche.pth": os.fsencode(PROJECT / "src") + b"\n"})


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    name = f"veche-{_VERSION}"
    with tarfile.open(Path(sdist_directory, f"{name}.tar.gz"), "w:gz") as archive:
        for path in ["pyproject.toml", "README.md", "backend", "src"]:
            archive.add(PROJECT / path, f"{name}/{path}", filter=lambda e: None if "__pyc" in e.name else e)
        entry, text = tarfile.TarInfo(f"{name}/PKG-INFO"), veche_wheel.metadata(_VERSION)
        entry.size = len(text)
        archive.addfile(entry, io.BytesIO(text))
    return f"{name}.tar.gz"


def _versions() -> tuple[str, str]:
    """Return the versions of the package and of the program.

    The package's version has the commit, because pip does not install the same version again.
    """
    if tag := _describe("--exact-match", "--match", "v[0-9]*.[0-9]*.[0-9]*", "--dirty"):
        with contextlib.suppress(ValueError):
            return veche_wheel.pep440(tag), tag
    if commit := _describe("--always", "--exclude", "*", "--dirty=.changed"):
        return f"{_VERSION}+g{commit}", f"v0.0.0-dev+{commit}"
    return _VERSION, "v0.0.0-dev+source"


def _describe(*flags: str) -> str:
    if not (_TOP / "cmd/veche").is_dir() or not (_TOP / ".git").exists() or not shutil.which("git"):
        return ""
    return subprocess.run(
        ["git", "describe", *flags], cwd=_TOP, capture_output=True, text=True
    ).stdout.strip()


def _host() -> str:
    machine = platform.machine()
    return f"{sys.platform}/" + {"x86_64": "amd64", "aarch64": "arm64"}.get(machine, machine)


def _build(target: str, release: str) -> bytes:
    """Return the program for a platform."""
    if target not in TAGS:
        raise _NoProgram(f"{target} is none of {', '.join(TAGS)}.")
    if not (_TOP / "cmd/veche").is_dir():
        raise _NoProgram("this copy of the package is not inside Veche's source.")
    if not shutil.which("go"):
        raise _NoProgram(
            "Go is not on the path.\nInstall Go 1.27 or later (https://go.dev/dl/), or use a release."
        )
    system, processor = target.split("/")
    variables = {**os.environ, "GOOS": system, "GOARCH": processor, "CGO_ENABLED": "0", "GOWORK": "off"}
    with tempfile.TemporaryDirectory() as directory:
        program = Path(directory, "veche")
        flags = ["-trimpath", "-buildvcs=false", f"-ldflags=-s -w -X main.release={release}", f"-o={program}"]
        go = subprocess.run(
            ["go", "build", *flags, "./cmd/veche"], cwd=_TOP, env=variables, stderr=subprocess.PIPE
        )
        if go.returncode != 0:
            raise _NoProgram(f"go build has failed:\n{go.stderr.decode(errors='replace').rstrip()}")
        return program.read_bytes()
