# shellcheck shell=bash disable=SC2154
# The instructions that operations take, beside their budgets. They show what the other counts
# cannot, such as slow kinds of objects.

debian iproute2 valgrind
counting=(npm run budgets -- instructions)
counting_status=0
PATH=$(path_with_node "$oldest_node") step 1700 "${counting[@]}" || counting_status=$?
case $counting_status in
  0) echo 1 >>"$passed" ;;
  3) skipped "the instructions, because their budgets hold for another processor, glibc, valgrind or Node.js" ;;
  *) fail 1 "${counting[@]}" ;;
esac
