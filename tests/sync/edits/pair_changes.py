# SPDX-License-Identifier: Apache-2.0
"""Changes that a user makes to a manifest or to an object in an editor.

A path consists of words. A word is the name of a field, the index of an element, or FIELD=VALUE for the element with
that value. The word POD stands for the path of the Pod template."""
import copy

from checks import Failed


class Rejected(Failed):
    """An edit is impossible, or the API server does not accept it."""


def locate(value, path):
    """Returns the map or list that contains the last word, and the key in it. Creates the maps that are missing."""
    pod = "spec jobTemplate spec template" if value["kind"] == "CronJob" else "spec template"
    parent, key = [value], 0
    for word in path.replace("POD", pod).split():
        parent = parent[key] if isinstance(parent, list) else parent.setdefault(key, {})
        if parent is None:  # A Role without rules has `rules: null`.
            raise Rejected(f"there is no {word} in {path}")
        if "=" in word:
            field, wanted = word.split("=")
            key = next((index for index, each in enumerate(parent) if str(each[field]) == wanted), None)
        else:
            key = (int(word) if int(word) < len(parent) else None) if word.isdigit() else word
        if key is None:
            raise Rejected(f"there is no element {word} in {path}")
    return parent, key


def put(path, new):
    def change(value):
        parent, key = locate(value, path)
        parent[key] = copy.deepcopy(new)
    return change


def drop(path):
    def change(value):
        parent, key = locate(value, path)
        if isinstance(parent, list) or key in parent:
            del parent[key]
    return change


def add(path, element):
    """Appends an element, unless the list has it."""
    def change(value):
        parent, key = locate(value, path)
        elements = parent.get(key) or []
        parent[key] = elements if element in elements else [*elements, copy.deepcopy(element)]
    return change


def remove(path, element):
    def change(value):
        parent, key = locate(value, path)
        parent[key] = [each for each in parent.get(key, []) if each != element]
    return change


def changed(value, *changes):
    value = copy.deepcopy(value)
    for change in changes:
        change(value)
    return value
