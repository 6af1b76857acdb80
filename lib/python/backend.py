"""Builds the package for pip (PEP 517). It needs only the standard library, so an installation needs no network."""
import base64
import hashlib
import io
import tarfile
import tomllib
import zipfile
from pathlib import Path

project = tomllib.loads(Path("pyproject.toml").read_text())["project"]
name = f"{project['name']}-{project['version']}"
sources = sorted(Path("flotilla").glob("*.py"))
metadata = f"""Metadata-Version: 2.2
Name: {project['name']}
Version: {project['version']}
Summary: {project['description']}
License: {project['license']['text']}
Requires-Python: {project['requires-python']}
""".encode()


def build_wheel(wheel_directory, config_settings=None, metadata_directory=None):
    files = {str(path): path.read_bytes() for path in sources}
    files[f"{name}.dist-info/METADATA"] = metadata
    files[f"{name}.dist-info/WHEEL"] = b"Wheel-Version: 1.0\nGenerator: flotilla\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
    target = Path(wheel_directory, f"{name}-py3-none-any.whl")
    record = f"{name}.dist-info/RECORD,,\n"
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED) as wheel:
        for path, content in files.items():
            wheel.writestr(path, content)
            digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
            record += f"{path},sha256={digest},{len(content)}\n"
        wheel.writestr(f"{name}.dist-info/RECORD", record)
    return target.name


def build_sdist(sdist_directory, config_settings=None):
    target = Path(sdist_directory, f"{name}.tar.gz")
    with tarfile.open(target, "w:gz") as archive:
        for path in ["pyproject.toml", "backend.py", *sources]:
            archive.add(path, f"{name}/{path}")
        info = tarfile.TarInfo(f"{name}/PKG-INFO")
        info.size = len(metadata)
        archive.addfile(info, io.BytesIO(metadata))
    return target.name
