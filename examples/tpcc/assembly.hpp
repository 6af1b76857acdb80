// Makes a program from a schema.
#pragma once

#include "conditions.hpp"
#include "loading.hpp"
#include "program.hpp"
#include "transactions.hpp"

namespace tpcc {

template <class Schema>
Program program_without_tables() {
  flotilla::Commands commands;
  commands.add(Schema::history_numbers);
  commands.add(new_order, run_new_order<Schema>);
  commands.add(payment, run_payment<Schema>);
  commands.add(delivery, run_delivery<Schema>);
  commands.add(choose_scale, run_choose_scale<Schema>);
  commands.add(load_goods, run_load_goods<Schema>);
  commands.add(load_district, run_load_district<Schema>);
  return {commands, order_status<Schema>, stock_level<Schema>, Conditions<Schema>::violated};
}

template <class Schema>
Program program_of() {
  Program program = program_without_tables<Schema>();
  program.commands.add(Schema::warehouses, Schema::districts, Schema::customers, Schema::history, Schema::orders,
                       Schema::new_orders, Schema::lines, Schema::items, Schema::stock, Schema::scale);
  program.commands.add(flotilla::model::correctable(Schema::customers));
  return program;
}

}  // namespace tpcc
