# Uses the installed library with pkg-config.
all: service visits

pch.hpp.gch:
	echo '#include <flotilla/flotilla.hpp>' >pch.hpp
	$(CXX) -std=c++20 -x c++-header pch.hpp -o $@ $$(pkg-config --cflags flotilla)

service: ../service.cpp pch.hpp.gch
	$(CXX) -std=c++20 -include pch.hpp -Werror=invalid-pch $< -o $@ $$(pkg-config --cflags --libs flotilla)

# consumers.sh takes this source from docs/c.md.
visits: visits.c
	$(CC) -std=c99 -Wall -Wextra -Wpedantic -Werror $< -o $@ $$(pkg-config --cflags --libs flotilla-c)
