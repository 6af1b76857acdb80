// Takes the place of the engine in a library that is built without SQLite.
#include "flotilla/detail/sql_file.hpp"
#include "sql/results.hpp"

namespace flotilla {
namespace {

auto lacks_sqlite() {
  return fail(Errc::invalid_argument,
              "this program was built without SQLite, so it cannot run SQL. Build Flotilla with -Dsqlite=enabled");
}

}  // namespace

void sql::prepare_library() {}

Result<sql::Rows> sql::run(const ReadTxn&, std::string_view, const std::vector<Value>&, const Limits&) {
  return lacks_sqlite();
}

Result<Bytes> sql::answer(const ReadTxn&, std::string_view, std::span<const Value>, const Limits&, bool) {
  return lacks_sqlite();
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the function that this replaces keeps it
Result<std::unique_ptr<detail::SqliteFile>> detail::SqliteFile::open(const std::string&, Remark) {
  return lacks_sqlite();
}

detail::SqlType::SqlType(std::string_view) {}

sql::Value detail::SqlType::parameter(std::string_view) const {
  return {};
}

Result<void> detail::SqlType::select(const ReadTxn&, std::string_view, std::span<const sql::Value>, std::size_t,
                                     const std::function<bool(SqlFields&)>&) const {
  return lacks_sqlite();
}

}  // namespace flotilla
