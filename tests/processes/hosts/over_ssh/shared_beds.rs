//! Checks that share a bed. Booting hosts and creating a cluster costs more than most checks do.
//!
//! Each check is a function in the file of its subject. It undoes its faults, unless no later check would meet them.

use super::{ONE, ONE_WITH_DIRECTORY, THREE, WITH_LEARNER, set_up_by_hand};
use super::{
    access, creation, former_nodes, looking, members, purge, recovery, services, systems, takeover, trust, upgrade,
};
use crate::hosts::machines::Machines;

#[test]
#[ignore = "thorough"]
fn access_and_permissions() {
    let Some(machines) = Machines::with_cluster(1, ONE) else { return };
    access::a_selected_context_with_hosts_is_not_confused_with_a_local_cluster(&machines);
    access::a_refused_login_is_reported_also_while_a_command_uses_the_tunnel(&machines);
    trust::records_and_binaries_that_another_user_can_change_are_refused(&machines);
    access::a_node_is_read_with_all_groups_of_its_owner(&machines);
    access::advice_on_a_host_does_not_endanger_other_nodes(&machines);
    trust::root_reads_no_pipe_and_no_file_of_its_own_for_the_user_of_a_node(&machines);
    machines.ok("cluster up prod.yaml");
    trust::the_node_of_another_user_does_not_hold_up_an_existing_cluster(&machines);
}

#[test]
#[ignore = "thorough"]
fn creation_and_upgrade_of_three_voters() {
    let Some(machines) = Machines::new(3, WITH_LEARNER) else { return };
    creation::a_changed_host_key_or_a_firewall_stops_the_creation_before_any_change(&machines);
    machines.write("prod.yaml", THREE);
    creation::a_creation_that_is_killed_after_each_step_is_completed(&machines);
    upgrade::an_upgrade_that_fails_on_one_node_is_rolled_back_on_all(&machines);
    upgrade::the_end_of_an_upgrade_names_a_node_that_does_not_run(&machines);
}

#[test]
#[ignore = "thorough"]
fn loss_of_the_only_host() {
    let Some(machines) = Machines::with_cluster(1, ONE) else { return };
    creation::unsuitable_directories_and_the_port_of_a_stopped_cluster_are_refused(&machines);
    creation::save_a_backup_with_a_changed_setting(&machines);
    creation::neither_an_unmounted_disk_nor_a_wiped_host_leads_to_a_second_cluster(&machines);
    creation::an_interrupted_restore_is_resumed_and_keeps_the_settings_that_the_file_omits(&machines);
}

#[test]
#[ignore = "thorough"]
fn changes_by_hand() {
    let file = format!("{ONE}limits: {{max_value_size: 2MiB}}\netcd: 0.0.0.0:2379\n");
    let Some(machines) = Machines::with_agents(1, &file) else { return };
    looking::a_file_is_compared_before_its_cluster_exists_and_after_a_change_by_hand(&machines);
    looking::an_identity_that_cannot_be_used_is_renewed_over_ssh(&machines);
    looking::a_node_follows_the_address_of_its_host_only_when_the_user_agrees(&machines);
    takeover::the_data_disk_of_a_reinstalled_host_is_taken_over_once_it_has_an_owner(&machines);
}

#[test]
#[ignore = "thorough"]
fn faults_among_three_voters() {
    let file = THREE.replace("election_timeout: 3s", "check_quorum: false");
    let Some(machines) = Machines::with_cluster(3, &file) else { return };
    members::a_leader_that_has_lost_its_majority_stops_without_a_permit(&machines);
    machines.write("prod.yaml", THREE);
    machines.ok("cluster up prod.yaml --yes");
    machines.status();
    members::removals_and_upgrades_wait_for_the_stop_permit(&machines);
    members::a_wiped_host_gets_a_new_voter_after_a_confirmation(&machines);
    members::a_node_with_a_damaged_key_is_replaced_and_its_data_is_kept(&machines);
    members::a_host_whose_disk_fails_holds_up_no_other_and_can_be_given_up(&machines);
}

#[test]
#[ignore = "thorough"]
fn a_second_host() {
    let Some(machines) = Machines::with_cluster(2, ONE) else { return };
    members::a_preview_notices_a_copy_of_a_node_on_another_host(&machines);
    machines.write("prod.yaml", WITH_LEARNER);
    machines.ok("cluster up prod.yaml");
    members::an_address_that_the_others_cannot_reach_is_refused(&machines);
    members::the_start_of_an_outdated_copy_is_reported_as_failed(&machines);
    machines.ok("cluster up prod.yaml");
    members::a_stopped_learner_is_started_and_promoted_in_one_change(&machines);
    access::a_context_follows_a_cluster_that_a_colleague_has_moved(&machines);
}

#[test]
#[ignore = "thorough"]
fn the_directory_of_a_learner() {
    let file = WITH_LEARNER.replace("h2", "h2, data_dir: /var/lib/n/");
    let Some(machines) = Machines::with_cluster(2, &file) else { return };
    members::questions_and_warnings_say_where_the_data_of_a_node_really_is(&machines);
    machines.ok("cluster up prod.yaml");
    members::the_directory_of_a_removed_member_is_set_aside_for_its_successor(&machines);
}

#[test]
#[ignore = "thorough"]
fn a_host_that_is_off() {
    let Some(machines) = Machines::with_cluster(2, WITH_LEARNER) else { return };
    machines.ok("snapshot save last.snap --cluster prod");
    machines.bed.ok("off", &["h2"]);
    looking::a_colleague_with_an_older_file_sees_the_cluster_while_a_host_is_down(&machines);
    former_nodes::the_check_of_a_restored_cluster_fails_while_an_old_node_calls_it(&machines);
}

#[test]
#[ignore = "thorough"]
fn changed_services() {
    let Some(machines) = Machines::with_cluster(1, ONE) else { return };
    services::a_disabled_or_stale_service_is_reported_and_installed_again(&machines);
    services::bound_services_return_after_a_restart_and_are_named_before_a_stop(&machines);
    services::files_that_root_has_copied_do_not_make_the_node_run_as_root(&machines);
    services::a_unit_that_the_operator_has_edited_is_no_longer_written(&machines);
}

#[test]
#[ignore = "thorough"]
fn changed_binaries() {
    let Some(machines) = Machines::with_agents(1, ONE) else { return };
    trust::a_node_in_a_temporary_directory_is_not_ignored_in_silence(&machines);
    recovery::a_restore_over_a_cluster_names_the_writes_and_the_settings_that_it_loses(&machines);
    services::a_later_drop_in_file_that_replaces_the_command_is_reported(&machines);
    services::a_binary_that_was_copied_over_the_link_of_the_command_is_noticed_and_kept(&machines);
}

#[test]
#[ignore = "thorough"]
fn false_files_of_a_node() {
    let Some(machines) = Machines::with_cluster(1, ONE_WITH_DIRECTORY) else { return };
    trust::a_link_in_the_directory_of_a_node_does_not_reveal_a_file_of_root(&machines);
    trust::names_in_the_node_file_reach_neither_a_unit_nor_a_path(&machines);
    trust::the_process_that_a_false_run_file_names_gets_no_signal(&machines);
}

#[test]
#[ignore = "thorough"]
fn the_end_of_a_directory() {
    let Some(machines) = Machines::with_cluster(1, ONE_WITH_DIRECTORY) else { return };
    services::a_node_that_a_recovery_has_superseded_is_not_enabled_again(&machines);
    machines.ok("cluster up prod.yaml");
    purge::fresh_announces_its_losses_and_can_be_interrupted_before_it_deletes(&machines);
    purge::a_purge_empties_a_volume_behind_a_link_of_root(&machines);
}

#[test]
#[ignore = "thorough"]
fn links_of_the_service_user() {
    let Some(machines) = Machines::with_agents(1, ONE) else { return };
    trust::a_link_of_the_service_user_does_not_give_it_a_directory_of_root(&machines);
    machines.write("prod.yaml", &ONE.replace("h1", "h1, data_dir: /srv/n1"));
    machines.ok("cluster up prod.yaml");
    trust::a_purge_does_not_follow_the_link_of_another_user(&machines);
}

#[test]
#[ignore = "thorough"]
fn a_host_without_an_agent() {
    let Some(machines) = Machines::new(1, ONE) else { return };
    systems::a_host_that_cannot_store_or_run_the_binary_gets_advice_about_that(&machines);
    systems::a_node_runs_from_libexec_where_only_root_may_write_and_a_purge_removes_it(&machines);
    trust::an_installed_agent_without_the_trust_rule_is_not_used(&machines);
}

#[test]
#[ignore = "thorough"]
fn traces_of_commands() {
    let Some(machines) = Machines::with_agents(1, ONE) else { return };
    systems::a_command_connects_once_unless_the_server_allows_only_one_session(&machines);
    systems::an_upgrade_uploads_its_agent_only_if_the_installed_one_differs(&machines);
    systems::looking_signing_and_relaying_leave_a_host_as_it_was_even_with_an_old_agent(&machines);
}

#[test]
#[ignore = "thorough"]
fn commands_on_the_host() {
    let file = ONE.replace("h1", "h1, advertise: 'h1:7101'");
    let Some(machines) = Machines::with_agents(1, &file) else { return };
    systems::a_host_whose_name_means_loopback_reaches_its_node_and_names_its_unit(&machines);
    purge::a_purge_leaves_the_stored_binary_of_another_service(&machines);
}

#[test]
#[ignore = "thorough"]
fn upgrade_of_one_voter() {
    let Some(machines) = Machines::with_cluster(1, ONE) else { return };
    upgrade::a_stored_binary_that_was_overwritten_is_copied_again(&machines);
    upgrade::a_node_whose_directory_is_moved_keeps_the_binaries_of_the_open_upgrade(&machines);
    purge::a_file_deletes_only_the_cluster_on_its_own_hosts_and_needs_no_context(&machines);
}

#[test]
#[ignore = "thorough"]
fn an_open_upgrade() {
    let Some(machines) = Machines::with_cluster(2, WITH_LEARNER) else { return };
    machines.make_other_build();
    machines.ok("cluster upgrade prod.yaml --binary next --yes");
    upgrade::an_upgrade_stays_open_while_a_node_does_not_start(&machines);
    upgrade::a_rollback_names_the_member_that_it_cannot_reach(&machines);
}

#[test]
#[ignore = "thorough"]
fn after_a_takeover() {
    let Some(machines) = set_up_by_hand("--listen 10.0.0.1:7101", "") else { return };
    machines.ok("cluster up prod.yaml");
    services::a_node_in_a_terminal_is_reported_until_a_restart_moves_it_into_its_service(&machines);
    takeover::a_node_stays_reachable_through_each_edit_of_its_address(&machines);
    purge::a_fresh_cluster_that_cannot_be_created_deletes_nothing(&machines);
}

#[test]
#[ignore = "thorough"]
fn takeover_of_a_stopped_node() {
    let Some(machines) = set_up_by_hand("--listen 10.0.0.1:7101", "") else { return };
    takeover::the_directory_and_the_service_of_a_stopped_node_are_not_guessed(&machines);
    upgrade::a_node_that_was_started_by_hand_with_the_new_binary_keeps_it_in_its_service(&machines);
}

#[test]
#[ignore = "thorough"]
fn takeover_of_an_older_cluster() {
    let Some(machines) = set_up_by_hand("--listen 10.0.0.1:7101 --http 10.0.0.1:9100", "--speaks 12") else { return };
    takeover::a_running_node_is_found_by_its_process_and_the_plan_says_what_it_loses(&machines);
    upgrade::an_older_cluster_keeps_its_log_format_until_the_upgrade_is_finished(&machines);
}

#[test]
#[ignore = "thorough"]
fn deletions_on_two_hosts() {
    let Some(machines) = Machines::with_cluster(2, WITH_LEARNER) else { return };
    purge::a_deletion_that_fails_on_one_host_says_what_is_gone_and_is_resumed(&machines);
    purge::a_purge_leaves_linked_data_and_the_command_that_other_services_run(&machines);
}

#[test]
#[ignore = "thorough"]
fn recoveries_with_a_learner() {
    let Some(machines) = Machines::with_cluster(2, WITH_LEARNER) else { return };
    recovery::a_recovery_from_a_learner_is_completed_after_each_kill(&machines);
    machines.ok("cluster up prod.yaml");
    recovery::a_survivor_on_a_read_only_disk_is_the_source(&machines);
}
