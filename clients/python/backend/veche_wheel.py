"""Writes the package as a wheel, with the standard library alone.

make dist runs this file: veche_wheel.py DIRECTORY VERSION PLATFORM PROGRAM LICENCE...
"""

from __future__ import annotations

import ast
import base64
import hashlib
import re
import stat
import sys
import zipfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from urllib.parse import urljoin

PROJECT = Path(__file__).resolve().parent.parent
PROGRAM = "veche/bin/veche"

# The program is static, so it suits glibc and musl alike. Go 1.27 needs macOS 13.
TAGS = {
    "linux/amd64": ["manylinux_2_17_x86_64", "manylinux2014_x86_64", "musllinux_1_1_x86_64"],
    "linux/arm64": ["manylinux_2_17_aarch64", "manylinux2014_aarch64", "musllinux_1_1_aarch64"],
    "darwin/amd64": ["macosx_13_0_x86_64"],
    "darwin/arm64": ["macosx_13_0_arm64"],
}


def pep440(version: str) -> str:
    """Return a version such as v1.2.3-rc.1+abc in the normal form of PEP 440."""
    match = re.fullmatch(r"v?(\d+\.\d+\.\d+)(?:-([-.\w]+))?(?:\+([-+.\w]+))?", version.lower())
    if not match:
        raise ValueError(f"the version {version!r} is not like v0.1.0")
    public, pre, local = match.groups("")
    if known := re.fullmatch(r"(alpha|beta|rc|dev)\.?(\d*)", pre):
        public += {"alpha": "a", "beta": "b", "rc": "rc", "dev": ".dev"}[known[1]] + str(int(known[2] or 0))
    elif pre:  # PEP 440 has no name for it, but it must come before the release
        public, local = public + ".dev0", f"{pre}.{local}"
    words = [str(int(word)) if word.isdigit() else word for word in re.findall(r"[a-z0-9]+", local)]
    return public + "+" + ".".join(words) if words else public


def published() -> dict[str, str]:
    """Return the URLs of this release's wheels by their platforms. Only a published tag has them."""
    path = PROJECT / "backend/wheels.txt"
    lines = path.read_text("utf-8").splitlines() if path.exists() else []
    return {platform: url for platform, url in map(str.split, lines)}


def metadata(version: str) -> bytes:
    """Return the core metadata. Python 3.9 cannot read TOML, so each field must be on one line."""
    table = (PROJECT / "pyproject.toml").read_text("utf-8").split("\n[project]\n")[1].split("\n[")[0]
    fields = {key: ast.literal_eval(text) for key, text in re.findall(r"(?m)^([\w-]+) = (.*)", table)}
    readme, links = (PROJECT / fields["readme"]).read_text("utf-8"), []
    if found := re.match(r"(.*)/releases/download/([^/]*)/", min(published().values(), default="")):
        base = f"{found[1]}/blob/{found[2]}/clients/python/"  # an index shows the page alone
        readme = re.sub(r"(?<=\]\()[^):#\s]+(?=[)#])", lambda link: urljoin(base, link[0]), readme)
        manual = urljoin(base, "../../docs/README.md")
        links = [f"Project-URL: Documentation, {manual}", f"Project-URL: Source, {found[1]}"]
    lines = [
        "Metadata-Version: 2.1",
        f"Name: {fields['name']}",
        f"Version: {version}",
        f"Summary: {fields['description']}",
        f"Requires-Python: {fields['requires-python']}",
        *(f"Classifier: {classifier}" for classifier in fields["classifiers"]),
        *links,
        "Description-Content-Type: text/markdown",
        "",
        readme,
    ]
    return "\n".join(lines).encode()


def modules() -> dict[str, bytes]:
    """Return the package's source files by their names in a wheel."""
    source = PROJECT / "src"
    paths = [*sorted(source.glob("veche/**/*.py")), source / "veche/py.typed"]
    return {path.relative_to(source).as_posix(): path.read_bytes() for path in paths}


def file_name(version: str, platform: str | None) -> str:
    """Return the name of a wheel."""
    return f"veche-{version}-py3-none-{'.'.join(sorted(TAGS[platform] if platform else ['any']))}.whl"


def write(
    directory: str,
    version: str,
    files: Mapping[str, bytes],
    platform: str | None = None,
    licences: Sequence[Path] = (),
) -> str:
    """Write a wheel, and return its name. platform is that of PROGRAM, if that is among the files."""
    tags, info = TAGS[platform] if platform else ["any"], f"veche-{version}.dist-info"
    head = "Wheel-Version: 1.0\nGenerator: veche\nRoot-Is-Purelib: " + ("false\n" if platform else "true\n")
    files = {
        **files,
        **{f"{info}/licenses/{path.name}": path.read_bytes() for path in licences},
        f"{info}/METADATA": metadata(version),
        f"{info}/WHEEL": (head + "".join(f"Tag: py3-none-{tag}\n" for tag in tags)).encode(),
    }
    if platform:  # without a program, the command would only hide the one on the path
        files[f"{info}/entry_points.txt"] = b"[console_scripts]\nveche = veche._executable:main\n"
    record = "".join(f"{name},sha256={_digest(data)},{len(data)}\n" for name, data in files.items())
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    wheel = file_name(version, platform)
    with zipfile.ZipFile(Path(directory, wheel), "w") as archive:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name)
            entry.external_attr = (stat.S_IFREG | (0o755 if name == PROGRAM else 0o644)) << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return wheel


def _digest(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()


def _main(directory: str, version: str, platform: str, program: str, *licences: str) -> None:
    if platform not in TAGS:
        print(f"{platform} gets no wheel; only {', '.join(TAGS)} do", file=sys.stderr)
        return
    files = {**modules(), PROGRAM: Path(program).read_bytes()}
    write(directory, pep440(version), files, platform, [Path(name) for name in licences])


if __name__ == "__main__":
    _main(*sys.argv[1:])
