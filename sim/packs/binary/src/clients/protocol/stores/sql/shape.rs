//! The results that a statement can have, given the client's tables and their primary keys.

use super::reply::Rows;
use crate::clients::protocol::stores::items::items;
use serde::Serialize;

/// The contents of a column.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Column {
    Integer,
    /// Exactly one item.
    Item,
    /// Any number of items.
    Items,
}

impl Column {
    /// Returns the values in a cell, or `None` if this column cannot hold it.
    fn values(self, cell: &str) -> Option<Vec<String>> {
        match self {
            Column::Integer => cell.parse::<i64>().ok().map(|it| vec![it.to_string()]),
            Column::Item => items(cell).filter(|it| it.len() == 1),
            Column::Items => items(cell),
        }
    }
}

/// The results that a statement can have.
#[derive(Serialize)]
pub(super) struct Shape {
    /// The columns of each row. Only a query has any.
    pub(super) columns: &'static [Column],
    /// The fewest rows that it can return or match.
    pub(super) least: u64,
    /// The most such rows, if there is a limit.
    pub(super) most: Option<u64>,
}

impl Shape {
    /// Returns all values in `result`, or the way in which it departs from this shape.
    pub(super) fn values(&self, result: &Rows) -> Result<Vec<String>, String> {
        let Rows { rows, count } = result;
        if *count < self.least {
            return Err(format!(
                "expected at least {} row(s), found {count}",
                self.least
            ));
        }
        if let Some(most) = self.most.filter(|most| count > most) {
            return Err(format!("expected at most {most} row(s), found {count}"));
        }
        if !self.columns.is_empty() && *count != rows.len() as u64 {
            return Err(format!("expected {count} row(s), found {}", rows.len()));
        }
        let mut all = Vec::new();
        for row in rows {
            let invalid = || format!("found the invalid row {}", serde_json::json!(row));
            if row.len() != self.columns.len() {
                return Err(invalid());
            }
            for (column, cell) in self.columns.iter().zip(row) {
                let values = cell.as_deref().and_then(|it| column.values(it));
                all.extend(values.ok_or_else(invalid)?);
            }
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::{super::Statements, *};
    use crate::file::Dialect;
    use serde_json::{from_value, json};

    #[test]
    fn a_result_that_the_table_rules_out_is_rejected() {
        // Each case has the rows or the count of the operation's last statement.
        for (workload, op, right, wrong) in [
            ("register", "read", json!([["1,"]]), json!([["1,"], ["2,"]])),
            ("register", "read", json!([]), json!([[null]])),
            ("register", "read", json!([["12,"]]), json!([["12"]])),
            ("register", "read", json!([["1,"]]), json!([["1,2,"]])),
            ("register", "read", json!([["1,"]]), json!([["1,", "2,"]])),
            ("register", "read", json!(0), json!(1)),
            ("register", "write", json!(1), json!(0)),
            ("register", "cas", json!(0), json!(2)),
            ("register", "delete", json!(1), json!(2)),
            ("set", "read", json!([["1,"], ["2,"]]), json!([[""]])),
            ("counter", "read", json!([["7"]]), json!([["7"], ["7"]])),
            (
                "list-append",
                "read",
                json!([["1,2,"]]),
                json!([["1,"], ["2,"]]),
            ),
            ("bank", "read", json!([["1", "9"]]), json!([["1", null]])),
            ("bank", "transfer", json!(1), json!(0)),
        ] {
            let request = from_value(json!({ "workload": workload, "op": op })).unwrap();
            let statements = Statements::of(&request, (Dialect::Postgresql, "db"), None);
            let shape = &statements.body.last().unwrap().shape;
            let fits = [&right, &wrong].map(|result| {
                let rows: Vec<_> = from_value(result.clone()).unwrap_or_default();
                let count = result.as_u64().unwrap_or(rows.len() as u64);
                shape.values(&Rows { rows, count }).is_ok()
            });
            assert_eq!(fits, [true, false], "{workload} {op}: {wrong}");
        }
    }
}
