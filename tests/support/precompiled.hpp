// The headers of the system that most sources include. precompiled.sh lets the compiler parse them only once.
#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <thread>
#include <unordered_map>
#include <unordered_set>
#include <variant>
#include <vector>

#include <fmt/format.h>

namespace tl {
template <class T, class E>
class [[nodiscard]] expected;  // as in flotilla/error.hpp
}
#include <tl/expected.hpp>
