# Prints the completions of a command line: complete.bash SCRIPT LINE
source "$1"
read -r -a COMP_WORDS <<<"${2/=/ = }"
COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
COMP_LINE=$2 COMP_POINT=${#2}
_serf_handler
printf '%s\n' "${COMPREPLY[@]}"
