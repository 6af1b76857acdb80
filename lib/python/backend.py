"""Builds the package for pip (PEP 517), without the library. bundle.py builds it with the library.

It needs only the standard library, so an installation needs no network.
"""
import base64
import hashlib
import io
import re
import tarfile
import tomllib
import zipfile
from collections.abc import Iterable
from pathlib import Path

here = Path(__file__).resolve().parent
root = here.parent.parent


def read_version() -> str:
    # A source distribution of this folder has no meson.build.
    path = here / "PKG-INFO" if (here / "PKG-INFO").exists() else root / "meson.build"
    return str(re.findall(r"(?im)^ *version: '?([\w.]+)", path.read_text("utf-8"))[0])


project = tomllib.loads((here / "pyproject.toml").read_text("utf-8"))["project"]
version = read_version()
name = f"{project['name'].replace('-', '_')}-{version}"
sources = [*sorted(here.glob("flotilla/*.py")), *sorted(here.glob("flotilla/*.pyi")), here / "flotilla/py.typed"]
metadata = f"""Metadata-Version: 2.2
Name: {project['name']}
Version: {version}
Summary: {project['description']}
License: {project['license']['text']}
Requires-Python: {project['requires-python']}
""".encode()


def write_wheel(directory: str, platform: str, more_files: dict[str, bytes]) -> str:
    tag = f"py3-none-{platform}"
    is_pure = "true" if platform == "any" else "false"
    files = {str(path.relative_to(here)): path.read_bytes() for path in sources} | more_files
    files[f"{name}.dist-info/METADATA"] = metadata
    files[f"{name}.dist-info/WHEEL"] = (
        f"Wheel-Version: 1.0\nGenerator: flotilla\nRoot-Is-Purelib: {is_pure}\nTag: {tag}\n".encode())
    target = Path(directory, f"{name}-{tag}.whl")
    record = f"{name}.dist-info/RECORD,,\n"
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED) as wheel:
        for path, content in files.items():
            wheel.writestr(path, content)
            digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
            record += f"{path},sha256={digest},{len(content)}\n"
        wheel.writestr(f"{name}.dist-info/RECORD", record)
    return target.name


def write_sdist(directory: str, top: Path, paths: Iterable[Path]) -> str:
    target = Path(directory, f"{name}.tar.gz")
    with tarfile.open(target, "w:gz") as archive:
        for path in paths:
            archive.add(path, f"{name}/{path.relative_to(top)}", filter=lambda i: None if "__pycache__" in i.name else i)
        info = tarfile.TarInfo(f"{name}/PKG-INFO")
        info.size = len(metadata)
        archive.addfile(info, io.BytesIO(metadata))
    return target.name


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return write_wheel(wheel_directory, "any", {})


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    return write_sdist(sdist_directory, here, [here / "pyproject.toml", here / "backend.py", *sources])
