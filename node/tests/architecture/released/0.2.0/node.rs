//! The public modules of `sojourn_node` in this release. The file stops compiling when one of these paths disappears.
#![allow(unused_imports)]

use sojourn_node::access::{
    self as _, first_start as _, routes as _, rule as _, signals as _, usage as _,
};
use sojourn_node::api::{
    self as _, backups as _,
    cluster::{self as _, control as _},
    common::{self as _, fields as _},
    customers as _,
    executions::{self as _, commands as _, list as _, timeline as _, watch as _},
    hooks::{self as _, deliveries as _},
    journeys::{self as _, endpoints as _, figures as _},
    linking as _, paths as _,
    signals::{self as _, unmatched as _},
    suppressions as _,
};
use sojourn_node::audit::{self as _, chains as _};
use sojourn_node::catalogue::{self as _, sync as _};
use sojourn_node::cli::{
    self as _, backup as _, demo as _, reference as _, repair as _, run as _, several as _,
};
use sojourn_node::config as _;
use sojourn_node::context as _;
use sojourn_node::errors as _;
use sojourn_node::folder as _;
use sojourn_node::forward::{
    self as _, connections as _, context as _, late_routes as _, own_signals as _, queue as _,
    to_owner as _,
};
use sojourn_node::health::{self as _, problems as _, readiness as _};
use sojourn_node::http as _;
use sojourn_node::identity::{
    self as _, env as _, founder as _, introductions as _, newcomer as _, peers_file as _,
    search as _,
};
use sojourn_node::limits as _;
use sojourn_node::linking::{self as _, peer as _, signals as _};
use sojourn_node::listeners::{self as _, rules as _};
use sojourn_node::membership::{
    self as _, auto_rebalance as _, cancel as _, catalog_members as _, changes as _, disk as _,
    divergence as _, executor as _, history_check as _, join as _, leader_balancer as _,
    level as _, own_groups as _, peer_api as _, peer_status as _, replica_manager as _,
    shards as _, status as _, step as _, topology as _, verify as _,
};
use sojourn_node::metrics as _;
use sojourn_node::node as _;
use sojourn_node::notify as _;
use sojourn_node::people::{
    self as _, codes as _, cookie as _, first_administrator as _, oidc as _, password as _,
    throttle as _,
};
use sojourn_node::privacy as _;
use sojourn_node::secrets as _;
