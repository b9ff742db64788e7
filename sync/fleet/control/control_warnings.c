/* SPDX-License-Identifier: Apache-2.0 */
/* control_warnings.c - names the objects of the fleet apiserver that no site gets, and the
 * bindings that name people without the annotation for that. */
#include "sync/fleet/control/control.h"

#define WARNING_KEYS_MAX 8 /* for each cause; fewer if the message would be too long */
#define BINDING_REMEDY \
	". Give such a binding the annotation " SITE_ACCESS_ANNOTATION "=true, or the label " \
	PLACEMENT_LABEL "=none"

static const struct {
	const char *cause, *remedy;
} texts[OMISSIONS] = {
	[OMISSION_NONE] = {"Users or groups get rights at the sites through", BINDING_REMEDY},
	[OMISSION_PEOPLE] = {"The sites do not get the new users or groups of", BINDING_REMEDY},
	[OMISSION_NOT_ADOPTED] = {"Set spec.adoptReleases to true to deliver", ""},
	[OMISSION_API_SERVICE] =
		{"An APIService needs a service and a group that is not built in, which excludes",
		 ""},
	[OMISSION_RULES] = {"The sync rules exclude",
			    ". Create such objects at each site, and label them " PLACEMENT_LABEL
			    "=none here"},
	[OMISSION_UNPLACED] = {"No Placement delivers",
			       ". Set the label " PLACEMENT_LABEL " to a Placement or to none"},
};

struct omitted_objects {
	size_t count;
	struct bytes first[WARNING_KEYS_MAX]; /* sorted, so that two controllers agree */
};

static void add_key(struct omitted_objects *objects, struct bytes key)
{
	for (size_t i = 0; key.data && i < WARNING_KEYS_MAX; i++) {
		struct bytes other = objects->first[i];

		if (!other.data || bytes_compare(key, other) < 0) {
			objects->first[i] = key;
			key = other;
		}
	}
	objects->count++;
}

static struct bytes describe(struct workspace *work, const struct omitted_objects *omitted,
			     size_t keys_max)
{
	struct bytes text = BYTES_LITERAL("");

	for (int cause = OMISSION_NONE; cause < OMISSIONS; cause++) {
		size_t count = omitted[cause].count;

		if (!count)
			continue;
		text = workspace_format(work, "%.*s%s%s %zu object%s%s", BYTES_ARGS(text),
					text.size ? ". " : "", texts[cause].cause, count,
					count == 1 ? "" : "s",
					count > keys_max ? ", such as" : ":");
		for (size_t i = 0; i < count && i < keys_max; i++)
			text = WORKSPACE_JOIN(work, text, bytes_of_string(i ? ", " : " "),
					      omitted[cause].first[i]);
		text = WORKSPACE_JOIN(work, text, bytes_of_string(texts[cause].remedy));
	}
	return text;
}

void control_find_warning(const struct fleet_controller *controller,
			  struct tracked_placement *placement)
{
	struct omitted_objects omitted[OMISSIONS] = {0};
	size_t keys_max = WARNING_KEYS_MAX;
	struct workspace work;
	struct bytes text;

	CONTROL_EACH(&controller->objects, struct live_object, object)
	{
		const struct member_warning *warning = &object->member.warning;

		if (warning->omission == OMISSION_UNPLACED ||
		    (warning->omission && !strcmp(warning->placement, placement->name)))
			add_key(&omitted[warning->omission], object->key);
		if (object->member.binds_people && !object->member.is_terminating &&
		    !strcmp(object->member.placement, placement->name))
			add_key(&omitted[object->is_withheld ? OMISSION_PEOPLE : OMISSION_NONE],
				object->key);
	}
	workspace_init(&work);
	do
		text = describe(&work, omitted, keys_max);
	while (text.size >= FLEET_MESSAGE_BYTES && --keys_max);
	message_set(placement->warning, "%.*s", BYTES_ARGS(text));
	workspace_fini(&work);
}
