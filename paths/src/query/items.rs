//! Where a query's items come from, and where it may use their properties.

use super::{GroupBy, Query};
use crate::property::Property;
use sojourn_journey::reports::marks::ItemSources;

/// The list that gathering a file's rows gives each order.
pub const DEFAULT_ITEM_LIST: &str = "event.items";
/// The most properties `earlier.ACTIVITY` in a query. Each takes a copy of the log.
const MAX_EARLIER_PROPERTIES: usize = 8;

impl Query {
    /// The field or expression that gives an event's items.
    pub fn item_list(&self) -> &str {
        self.items.as_deref().unwrap_or(DEFAULT_ITEM_LIST)
    }

    /// Parses the expression in `items`, which blocks.
    ///
    /// # Errors
    /// It is not valid.
    pub fn validate_item_list(&self) -> Result<(), String> {
        ItemSources::read([(0, self.item_list(), "")]).map(drop)
    }

    /// Checks that no item's property stands where an event needs a single value, and that the
    /// properties which reports derive are within their limit.
    ///
    /// # Errors
    /// The first problem.
    pub fn validate_properties(&self) -> Result<(), String> {
        if let Some(property) = self.single_valued_properties().find(Property::is_item_property) {
            return Err(format!(
                "an event can have several values of {property}, so only numbers, bars, lines and pivot tables can \
                 group by it; to select the events that have an item, test it in `where`"
            ));
        }
        let properties = self.properties();
        let earlier = properties.iter().filter(|one| matches!(one, Property::Earlier(_)));
        if earlier.count() > MAX_EARLIER_PROPERTIES {
            return Err(format!(
                "a report can use `earlier` with at most {MAX_EARLIER_PROPERTIES} activities"
            ));
        }
        Ok(())
    }

    fn single_valued_properties(&self) -> impl Iterator<Item = Property> {
        let mut axes: Vec<&GroupBy> = self.funnel.iter().flat_map(|funnel| &funnel.by).collect();
        let mut others: Vec<&Property> = self.step_name.iter().collect();
        others.extend(self.funnel.iter().flat_map(|funnel| &funnel.same));
        others.extend(self.attribution.iter().flat_map(|options| &options.channel));
        // With `after`, one event has the amount and another decides its row.
        if let Some(pivot) = self.pivot.as_ref().filter(|pivot| pivot.after.is_some()) {
            axes.extend(self.pivot_axes());
            others.extend(&pivot.distinct);
        }

        for filter in self.filters() {
            let credited_cells = filter.cell.iter().filter(|cell| cell.after.is_some());
            let groups = filter.funnel.iter().flat_map(|depth| &depth.at);
            axes.extend(groups.chain(credited_cells.flat_map(|cell| &cell.at)).map(|(by, _)| by));
            others.extend(filter.funnel.iter().flat_map(|depth| &depth.same));
            others.extend(filter.credited.iter().flat_map(|credited| &credited.by));
        }
        axes.into_iter().filter_map(GroupBy::property).chain(others).cloned()
    }
}
