- name: Stop after a failed server
  ansible.builtin.fail:
    msg: The update of {{ muster_failed | join(', ') }} failed, so this agent was not restarted.
  vars:
    muster_waiting: '{{ muster_queue[muster_queue.index(inventory_hostname):] if inventory_hostname in muster_queue else [] }}'
    muster_failed: >-
      {{ muster_hosts | selectattr('server') | selectattr('pending') | map(attribute='name')
         | difference(muster_waiting) | list }}
  when: muster_failed | length > 0
