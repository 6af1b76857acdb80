#include "program.hpp"

#include "assembly.hpp"
#include "month_one.hpp"
#include "month_two.hpp"

namespace tpcc {

Program month_one_program() {
  return program_of<month_one::Schema>();
}

Program month_two_program() {
  return program_of<month_two::Schema>();
}

}  // namespace tpcc
