# A transaction puts a key and then deletes every key: both happen in one revision. A watch that starts at that
# revision sees both, also after the compaction up to it has deleted what it can.
store ring=1
put a 1
txn then "put b 2" "del all"
expect rev=3
---
revision 2
revision 3, then [] [2 deleted]
as expected

watch before all from=3
poll before
expect got.before="+b@3 -a@3 -b@3"
---
looks at 3 next
[+b@3 -a@3 -b@3] next 4, synced
as expected

compact 3
sweep
watch after all from=3
poll after
expect got.after="+b@3 -a@3 -b@3"
---
revision 3
nothing is left to remove
looks at 3 next
[+b@3 -a@3 -b@3] next 4, synced
as expected

# The next compaction removes the version.
put c 4
compact 4
sweep
watch late all from=3
poll late
watch later all from=4
poll later
expect got.later="+c@4" keys=c
---
revision 4
revision 4
nothing is left to remove
looks at 3 next
cancelled: compacted at 4
looks at 4 next
[+c@4] next 5, synced
as expected
