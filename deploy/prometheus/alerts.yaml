# Alerts for Prometheus; see docs/operate/monitoring.md. Name this file under rule_files.
# Each cluster needs a job of its own, or another label that tells it from the others.
groups:
  - name: veche
    rules:
      - alert: VecheNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} reaches no quorum, so its writes and linearizable reads fail."
          description: "Find out with veche status who is missing. See docs/operate/troubleshooting.md#no-leader."

      - alert: VecheWritesBlocked
        expr: max without (instance) (veche_writes_blocked == 1 and etcd_server_has_leader == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Writes wait, since no quorum stores them in time."
          description: "veche status names the members and the causes. See docs/operate/monitoring.md#stuck-members."

      - alert: VecheMemberStuck
        expr: max without (instance) (veche_member_waited_seconds{cause!="behind"})
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.name }} is stuck, and the cause is {{ $labels.cause }}."
          description: "veche status says what to check. See docs/operate/monitoring.md#stuck-members."

      - alert: VecheMemberBehind
        expr: max without (instance) (veche_member_waited_seconds{cause="behind"})
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} has been behind for ten minutes."
          description: "Check its processor and its network."

      - alert: VecheMemberSilent
        expr: veche_peer_contact_seconds > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The leader gets no reply from member {{ $labels.to }}, so the cluster survives one failure less."
          description: "Start that member, or replace it."

      - alert: VecheLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "Leaders crash, stall or lose contact."
          description: "The log has the reason for each election."

      - alert: VecheWritesFail
        expr: rate(etcd_server_proposals_failed_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Writes at {{ $labels.instance }} time out, or are refused before they are applied."
          description: "Check the leader and the disks."

      - alert: VecheDiskSlow
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow. Each write waits for a quorum of the disks."
          description: "Give the data directory a disk of its own."

      # In its last 14 days, or in the last fifth of its life if that is shorter.
      - alert: VecheCertificateExpires
        expr: |
          veche_certificate_expiry_timestamp_seconds - time()
            < clamp_max((veche_certificate_expiry_timestamp_seconds - veche_certificate_start_timestamp_seconds) / 5, 14 * 86400)
        labels: {severity: warning}
        annotations:
          summary: "The certificate {{ $labels.subject }} in {{ $labels.file }} on {{ $labels.instance }} is near its end, or beyond it."
          description: "Renew it. See docs/operate/security.md#rotate-certificates."

      - alert: VecheStoreNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes > 0.8 * (etcd_server_quota_backend_bytes > 0)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Puts will soon be refused."
          description: "veche status names the limit. Raise it, or free space. See docs/operate/troubleshooting.md#the-store-or-the-disk-is-full."

      - alert: VecheMemberLacksRoom
        expr: max without (instance) (veche_member_lacks_room == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Member {{ $labels.member }} has paused for lack of disk or memory, so the cluster survives one failure less."
          description: "veche status says what it needs. See docs/operate/troubleshooting.md#one-member-is-out-of-space."

      - alert: VecheDiskNearlyFull
        expr: veche_disk_free_bytes < 0.25 * veche_disk_data_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will soon be too full for it."
          description: "Enlarge the volume, or remove other files from it. If the store fills it, delete keys and compact."

      - alert: VecheLogNearlyFull
        expr: veche_raft_log_bytes > 0.8 * veche_raft_log_bytes_max
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Snapshots do not shorten the log of {{ $labels.instance }} fast enough, so writes will be refused."
          description: "Check the speed and the free space of its disk."

      - alert: VecheLogDamaged
        expr: veche_raft_damaged == 1
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has lost entries. The member counts again once it has fetched them."
          description: "Check the disk."

      - alert: VecheFilesDamaged
        expr: increase(veche_values_file_faults_total[1d]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The files of the values on {{ $labels.instance }} were damaged. The member repairs them."
          description: "Check the disk."

      - alert: VecheValuesUnrepaired
        expr: veche_values_damaged > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "No other member supplies a value that is damaged on {{ $labels.instance }}."
          description: "Start all members, and remove none. See docs/operate/recovery.md#no-intact-copy-is-available."

      - alert: VecheValuesLost
        expr: max without (instance) (veche_values_lost > 0)
        labels: {severity: critical}
        annotations:
          summary: "A value is damaged on every member."
          description: "Put or delete its key. See docs/operate/recovery.md#a-value-is-lost."

      - alert: VecheDataDiffer
        expr: max without (instance) (veche_member_data_differs == 1)
        labels: {severity: critical}
        annotations:
          summary: "The data of member {{ $labels.member }} differ from those of the others."
          description: "Keep its data directory as evidence, and run veche member replace."

      - alert: VecheHalted
        expr: veche_raft_fault == 1
        labels: {severity: critical}
        annotations:
          summary: "An invariant of Raft is broken, and {{ $labels.instance }} has halted."
          description: "Report its log as a bug."

  # These are for the candidates of an application, which show their metrics at --listen-metrics.
  # Each application needs a job or a namespace of its own.
  - name: veche-masters
    rules:
      # A queue that has a candidate also has a master. Candidates that are all gone are remembered for a day.
      - alert: VecheNoMaster
        expr: |
          (
            min by (job, namespace, election) (veche_election_vacancies) > 0
              or count by (job, namespace, election) (last_over_time(veche_election_vacancies[1d]))
                unless count by (job, namespace, election) (veche_election_vacancies)
          ) unless max by (job, namespace, election) (last_over_time(veche_election_finished[1d])) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The election {{ $labels.election }} of {{ $labels.job }} has no master, so its job does not run."
          description: "The candidates' logs say why. See docs/operate/troubleshooting.md#there-is-no-master."

      # If each failure restarts the only candidate, its counter never rises, and only the timestamp changes.
      # The last line is for processes that fail before their elections count as lasting.
      - alert: VecheMasterChanges
        expr: |
          sum by (job, namespace, election) (increase(veche_election_failures_total[15m])) >= 3
            or sum by (job, namespace, election) (changes(veche_election_failure_timestamp_seconds[15m])) >= 2
            or max by (job, namespace) (changes(veche_elect_unplanned_takeover_timestamp_seconds[15m])) >= 2
        labels: {severity: warning}
        annotations:
          summary: "The master of {{ or $labels.election `an election` }} in {{ $labels.job }} has failed several times within 15 minutes."
          description: "veche elections --history says why. See docs/operate/troubleshooting.md#the-master-changes-too-often."

      - alert: VecheNoStandby
        expr: |
          sum by (job, namespace, election) (veche_election_standbys) == 0
            and min by (job, namespace, election) (veche_election_vacancies) == 0
            and count by (job, namespace, election) (veche_election_finished == 0) > 1
            unless max by (job, namespace, election) (veche_election_finished) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Further candidates for {{ $labels.election }} of {{ $labels.job }} run, but none is in the queue, so none could take over."
          description: "Their logs say why. See docs/operate/troubleshooting.md#there-is-no-standby."
