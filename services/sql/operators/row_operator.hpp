// The base of the operators of a plan tree.
//
// An input is a multiset of rows, and arrives as rows with weights: 1 adds a row, and -1 takes it back. A row is the present
// content of the columns. An operator leaves the columns of its input as it has found them.
//
// In a query that ends, each input is complete after the one step, and all weights are 1. Operators then store only what
// that needs. Functions throw query_failure, and whatever the hooks throw.
#pragma once

#include "services/sql/execution/memory_budget.hpp"
#include "services/sql/execution/row_reader.hpp"
#include "services/sql/operators/state_table.hpp"
#include "services/sql/planner/operator_plan.hpp"

#include <span>

namespace pessoa::sql {

// A row for which something cannot be computed. A view takes it back with the same text when the row goes.
struct row_failure {
  std::string subject, reason;
  bool is_record = true; // otherwise the subject is a group

  friend auto operator<=>(const row_failure&, const row_failure&) = default;
};

class row_table;

struct operator_hooks {
  std::function<void(const row_failure&, int64_t weight)> on_failure; // the row is left out if it returns
  std::function<void()> on_work;                                      // between small pieces of work
  part_decoder decode = {};
  spill_store* disk = nullptr; // for a view's state beyond its share of the memory
  // -- of a query that ends ---
  std::function<void(size_t source)> read = {}; // must add the source's records, as long as they are wanted
  std::function<member_content(size_t source, const field&)> find_content = {};
  // -- of a query that takes one record at a time ---
  std::vector<const row_table*> tables = {};            // for the sources behind the first, if it joins them
  std::function<void(size_t source)> on_unmatched = {}; // that table has no row with a key
};

// One run of a tree.
class run_state {
public:
  // `of` and `memory` outlive it.
  run_state(const plan& of, memory_budget& memory, operator_hooks given)
      : planned(of), memory(memory), hooks(std::move(given)), tables(hooks.disk, memory.bytes_max() / 2),
        columns(of.tree->column_count), in{columns.data()} {}
  run_state(const run_state&) = delete;
  run_state& operator=(const run_state&) = delete;

  void save(std::span<const size_t> wanted, std::string& out) const;
  void load(std::span<const size_t> wanted, std::string_view bytes);
  void clear(std::span<const size_t> wanted);
  void place_record(size_t source, record_origin origin);
  // Their bytes, and with `cells` also their values. Throws data_error.
  void evaluate_keys(const std::vector<key_plan>& keys, std::string& out, values* cells = nullptr) const;

  [[nodiscard]] row_failure describe(const row_context& context, const data_error& cause) const;
  // Runs `work`, which must not pass a row on. False if the row has failed.
  template <class Work>
  bool attempt(const row_context& context, int64_t weight, const Work& work) {
    try {
      work();
      return true;
    } catch (const data_error& cause) {
      hooks.on_failure(describe(context, cause), weight);
      return false;
    }
  }

  const plan& planned;
  memory_budget& memory;
  const operator_hooks hooks;
  state_store tables;
  values columns;
  const row in;
};

class row_sink {
public:
  virtual void push(int64_t weight) = 0;
  // False: in a query that ends, further rows would not change the results.
  [[nodiscard]] virtual bool wants_rows() const = 0;

protected:
  ~row_sink() = default;
};

class row_operator;
using operator_pointer = std::unique_ptr<row_operator>;

class row_operator {
public:
  // Both outlive it.
  row_operator(const operator_plan& node, run_state& state) : node_(node), state_(state) {}
  row_operator(const row_operator&) = delete;
  row_operator& operator=(const row_operator&) = delete;
  virtual ~row_operator() = default;

  // Adds the next input.
  void attach(operator_pointer input);
  void send_to(row_sink& consumer) { out_ = &consumer; }

  // Ends the step of its inputs, and passes on what it has held back.
  virtual void step();

protected:
  virtual void take(size_t input, int64_t weight);
  [[nodiscard]] virtual bool wants_input(size_t /*input*/) const { return out_->wants_rows(); }
  // The context of a row as it arrives.
  [[nodiscard]] const row_context& context_of(size_t input) const { return node_.inputs[input].context; }

  const operator_plan& node_;
  run_state& state_;
  row_sink* out_ = nullptr;
  std::vector<operator_pointer> inputs_;

private:
  struct inlet final : row_sink {
    inlet(row_operator& of, size_t input) : owner(of), index(input) {}
    void push(int64_t weight) override { owner.take(index, weight); }
    [[nodiscard]] bool wants_rows() const override { return owner.wants_input(index); }
    row_operator& owner;
    size_t index;
  };
  std::deque<inlet> inlets_;
};

} // namespace pessoa::sql
