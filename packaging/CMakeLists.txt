# For FetchContent (with SOURCE_SUBDIR packaging) and add_subdirectory(). Meson builds the library, so there is only one
# description of the build. The targets are those of find_package(flotilla COMPONENTS static testing core).
cmake_minimum_required(VERSION 4.4)
project(flotilla LANGUAGES CXX)

option(FLOTILLA_SERVERS "Build more than flotilla::core: the command line, HTTP, Redis, SQL, import and C" ON)
set(FLOTILLA_MESON_OPTIONS "" CACHE STRING "More arguments for `meson setup`, as a list")
find_program(FLOTILLA_MESON meson REQUIRED)
set(build "${CMAKE_CURRENT_BINARY_DIR}/meson")
set(prefix "${CMAKE_CURRENT_BINARY_DIR}/installed")

set(again "")
if(EXISTS "${build}/build.ninja")
  set(again --reconfigure)
endif()
if(FLOTILLA_MESON_OPTIONS MATCHES "servers=")
  message(FATAL_ERROR "Set the CMake variable FLOTILLA_SERVERS instead of Meson's option servers.")
endif()
set(servers false)
if(FLOTILLA_SERVERS)
  set(servers true)
endif()
message(STATUS "Flotilla: FLOTILLA_SERVERS is ${FLOTILLA_SERVERS}")
execute_process(RESULT_VARIABLE failed OUTPUT_VARIABLE output ERROR_VARIABLE output
  COMMAND "${CMAKE_COMMAND}" -E env "CXX=${CMAKE_CXX_COMPILER_LAUNCHER} ${CMAKE_CXX_COMPILER}" "CXXFLAGS=${CMAKE_CXX_FLAGS}"
    "${FLOTILLA_MESON}" setup ${again} "${build}" "${CMAKE_CURRENT_SOURCE_DIR}/.." "--prefix=${prefix}" --libdir=lib
    -Dunity=on -Dunity_size=8 -Dservers=${servers} ${FLOTILLA_MESON_OPTIONS})
if(failed)
  message(FATAL_ERROR "Meson could not configure Flotilla. docs/install.md lists what it needs.\n${output}")
endif()

file(MAKE_DIRECTORY "${prefix}/include")
set(_flotilla_libdir "${prefix}/lib")
set(flotilla_FIND_COMPONENTS static testing core)
include("${build}/packaging/flotilla-config.cmake")

set_target_properties(flotilla::pch PROPERTIES IMPORTED_GLOBAL TRUE)
set(libraries "")
foreach(name flotilla c static testing core core_testing)
  if(NOT TARGET flotilla::${name})
    continue()
  endif()
  set_target_properties(flotilla::${name} PROPERTIES IMPORTED_GLOBAL TRUE)
  add_dependencies(flotilla::${name} flotilla_build)
  get_target_property(library flotilla::${name} IMPORTED_LOCATION)
  list(APPEND libraries "${library}")
endforeach()
list(REMOVE_DUPLICATES libraries)
file(GLOB_RECURSE sources ../include/* ../lib/* ../src/*)
# The empty destination keeps the files here when the outer project is installed with DESTDIR.
add_custom_command(OUTPUT ${libraries} DEPENDS ${sources} "${build}/build.ninja" USES_TERMINAL VERBATIM
  COMMAND "${FLOTILLA_MESON}" install -C "${build}" --destdir= --quiet
  COMMAND "${CMAKE_COMMAND}" -E touch_nocreate ${libraries})
add_custom_target(flotilla_build DEPENDS ${libraries})
