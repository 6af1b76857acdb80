// The version of these headers, for C and C++. docs/compatibility.md says what may change between versions.
#pragma once

#define FLOTILLA_VERSION_MAJOR 2
#define FLOTILLA_VERSION_MINOR 0
#define FLOTILLA_VERSION_PATCH 0
#define FLOTILLA_VERSION_STRING "2.0.0"

/// One number for comparisons: version 1.2.3 is 10203.
#define FLOTILLA_VERSION (FLOTILLA_VERSION_MAJOR * 10000 + FLOTILLA_VERSION_MINOR * 100 + FLOTILLA_VERSION_PATCH)

// pkg-config defines these. With both libraries, a program would have two copies of Flotilla's state.
#if defined(FLOTILLA_LINKS_CORE) && defined(FLOTILLA_LINKS_WHOLE)
#error "use the package flotilla-core or the package flotilla, but not both"
#endif

// Such a program would compile, but its commands would have other effects than those in its log.
#if defined(FLOTILLA_API) && FLOTILLA_API == 0
#error "FLOTILLA_API=0 is gone. See \"Programs for 0.1.0\" in CHANGELOG.md"
#endif
