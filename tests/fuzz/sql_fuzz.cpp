// The typing pass of SQL, on texts that SQLite has not checked. It must refuse a text or rewrite it, and a rewrite must
// keep the parameters in their order.
#include <cstdlib>
#include <string>
#include <vector>

#include "cli/value_types.hpp"
#include "flotilla/detail/type_info.hpp"
#include "flotilla/selection.hpp"
#include "fuzz/seeds.hpp"
#include "sql/typing/tokens.hpp"
#include "sql/typing/typing.hpp"

namespace {

using namespace flotilla;

template <class T>
detail::TypeTree tree_of() {
  return detail::TypeTree::parse(detail::meaning_text<T>()).value();
}

std::vector<std::size_t> parameters_in(std::string_view text) {
  std::vector<std::size_t> numbers;
  for (const sql::Token& token : sql::tokens_of(text)) {
    if (token.kind == sql::Token::Kind::parameter) numbers.push_back(token.parameter);
  }
  return numbers;
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerInitialize(int* count, char*** words) {
  return test::write_seeds(
      *count, *words,
      {"SELECT round(sum((price - ?) * 0.125) / count(*), 2), printf('%.2f', -price) FROM t GROUP BY 1 ORDER BY 2 DESC",
       "WITH RECURSIVE n(i, d) AS (VALUES (1, '2026-01-01') UNION SELECT i * 1.5, due FROM n, t) SELECT * FROM n",
       "SELECT max(p.value->>'$.parts[0].price'), visits->>? FROM t, json_each(line_parts) p WHERE huge IN (SELECT 1)",
       "SELECT CASE state WHEN 'paid' THEN seen ELSE date(due, '+1 day') END a FROM t NATURAL FULL JOIN t u ORDER BY a",
       "SELECT avg(level) FILTER (WHERE (due, tiny) > (?, 2)) OVER (ORDER BY big RANGE 1 PRECEDING) FROM t",
       "SELECT price * 2 c, CAST(line_parts->0->'price' AS DEC(9, 2)) FROM t WHERE c > 1 ORDER BY +1 COLLATE NOCASE",
       "SELECT price * 2 + \"the closing quote is missing ?",
       "SELECT sum(level) OVER w FROM t WINDOW w AS (ORDER BY big)",
       "SELECT min(key) FROM t WHERE CAST(huge AS INT) BETWEEN 1 AND 2 EXCEPT SELECT count(*) FROM t ORDER BY 1",
       "SELECT DISTINCT nullif(origin->>1, x'00'), mod(price, 2) FROM t ORDER BY key NULLS LAST LIMIT 1"});
}

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const auto table = sql::Relation::of_types(tree_of<std::optional<int>>(), tree_of<value_types::Sample>());
  static const std::map<std::string, const sql::Relation*, std::less<>> relations{{"t", &table}};
  static const std::vector<sql::Value> parameters{0.5, "7", "[1]", {}};
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  try {
    const sql::TypedStatement typed = sql::with_types(text, {relations, parameters});
    if (parameters_in(typed.text) != parameters_in(text)) std::abort();
  } catch (const model::Rejected&) {
    return 0;
  }
  return 0;
}
