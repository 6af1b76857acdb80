# Builds only the core, from the git URL in FETCH. core.py makes member.cpp from the program of README.md.
cmake_minimum_required(VERSION 4.4)
project(core_consumer LANGUAGES CXX)

include(FetchContent)
set(FLOTILLA_SERVERS OFF)
FetchContent_Declare(flotilla GIT_REPOSITORY "${FETCH}" GIT_TAG main SOURCE_SUBDIR packaging)
FetchContent_MakeAvailable(flotilla)

add_executable(member member.cpp)
target_link_libraries(member flotilla::core)
