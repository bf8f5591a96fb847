---
- name: Check the package's format
  ansible.builtin.assert:
    that: stepdown_package is search('[.](deb|rpm)$')
    fail_msg: stepdown_package must name a .deb or an .rpm file, not {{ stepdown_package }}.
    quiet: true

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ stepdown_package }}"
    dest: "{{ stepdown_package_copy }}"
    mode: "0644"
  register: stepdown_copy

- name: Install the package
  when: not (ansible_check_mode and stepdown_copy is changed)
  block:
    - name: Install the .deb
      ansible.builtin.apt:
        deb: "{{ stepdown_package_copy }}"
      when: stepdown_package.endswith('.deb')

    # The operator builds the package, and the build does not sign it.
    - name: Install the RPM
      ansible.builtin.dnf:
        name: "{{ stepdown_package_copy }}"
        disable_gpg_check: true
      when: stepdown_package.endswith('.rpm')
