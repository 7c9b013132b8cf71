"""Python runs this at its start. It then reads `.env` as empty, and needs no empty variables."""

import builtins, importlib.machinery, importlib.util, io, os, re, sys

real_open = io.open

# Unlike a function, an instance does not become a method when a class stores it.
class Open:
    def __call__(self, file, mode='r', *args, **options):
        name = '' if isinstance(file, int) else os.path.basename(os.fsdecode(file))
        if 'r' in mode and re.fullmatch(r'\.env(?!\.example$)(\.[\w.-]+)?', name):
            file = os.devnull
        return real_open(file, mode, *args, **options)

builtins.open = io.open = Open()

for name in os.environ.get('LYRE_DEV_HIDDEN', '').split():
    if os.environ.get(name) == '':
        del os.environ[name]
        os.putenv(name, '')  # Child processes still need it.

# This file takes the place of the installation's own, which has to run too.
others = [path for path in sys.path if path != os.path.dirname(__file__)]
spec = importlib.machinery.PathFinder.find_spec('sitecustomize', others)
if spec and spec.loader:
    spec.loader.exec_module(importlib.util.module_from_spec(spec))
