# Uses the installed library with pkg-config.
all: service visits

service: ../service.cpp
	$(CXX) -std=c++20 $< -o $@ $$(pkg-config --cflags --libs flotilla)

# consumers.sh takes this source from docs/c.md.
visits: visits.c
	$(CC) -std=c99 -Wall -Wextra -Wpedantic -Werror $< -o $@ $$(pkg-config --cflags --libs flotilla-c)
