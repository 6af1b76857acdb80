executable('bank', 'bank.cpp', dependencies: flotilla_dep, kwargs: bench)
