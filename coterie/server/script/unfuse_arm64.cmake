# For link_lua.cmake. On ARM64, the compiler of Lua's archive has fused the multiplication and the subtraction of `a % b` into one
# instruction, which rounds once where x86-64 rounds twice. Each such instruction is replaced by a jump to a stub that takes two steps.
# The reasons are in docs/decisions/0017-portable-mathematics.md.

set(stub_bytes 64)  # a multiple of the alignment of Lua's code, which therefore begins right behind the stubs
set(fused_pattern "([0-9a-f]+):\t(fn?m(add|sub|la|ls))\t([^\n]*)")

# Runs the program of binutils that belongs to NM. Sets `output`.
function(run_binutil name)
  string(REGEX REPLACE "nm$" ${name} program ${NM})
  execute_process(COMMAND ${CMAKE_COMMAND} -E env LC_ALL=C ${program} ${ARGN} OUTPUT_VARIABLE output COMMAND_ERROR_IS_FATAL ANY)
  set(output "${output}" PARENT_SCOPE)
endfunction()

function(find_fused variable object)
  run_binutil(objdump --disassemble --no-show-raw-insn ${object})
  string(REGEX MATCHALL "${fused_pattern}" found "${output}")
  set(${variable} "${found}" PARENT_SCOPE)
endfunction()

# The stub changes no flag, and no register but that of the result. It executes the original if `current->fuses_arithmetic` (run.h).
function(make_stub variable instruction)
  if(NOT instruction MATCHES "^([0-9a-f]+):\tfm(add|sub)\t(d[0-9]+), (d[0-9]+), (d[0-9]+), (d[0-9]+)$")
    message(FATAL_ERROR "${ARCHIVE} has a fused instruction that cannot be replaced (${instruction}). Build with an archive that was "
                        "compiled with -ffp-contract=off: -DCOTERIE_LUA_ARCHIVE=PATH")
  endif()
  set(spare d29 d30 d31)
  list(REMOVE_ITEM spare ${CMAKE_MATCH_3} ${CMAKE_MATCH_6})
  list(GET spare 0 product)
  string(REPLACE d q saved ${product})
  set(${variable} "
    str x16, [sp, -32]!
    str ${saved}, [sp, 16]
    mrs x16, tpidr_el0
    add x16, x16, :tprel_hi12:_ZN7coterie6script7currentE, lsl 12
    add x16, x16, :tprel_lo12_nc:_ZN7coterie6script7currentE
    ldr x16, [x16]
    ldrb w16, [x16]
    cbz w16, 1f
    fm${CMAKE_MATCH_2} ${CMAKE_MATCH_3}, ${CMAKE_MATCH_4}, ${CMAKE_MATCH_5}, ${CMAKE_MATCH_6}
    b 2f
1:  fmul ${product}, ${CMAKE_MATCH_4}, ${CMAKE_MATCH_5}
    f${CMAKE_MATCH_2} ${CMAKE_MATCH_3}, ${CMAKE_MATCH_6}, ${product}
2:  ldr ${saved}, [sp, 16]
    ldr x16, [sp], 32
    b .Llua + 0x${CMAKE_MATCH_1} + 4
    .balign ${stub_bytes}
" PARENT_SCOPE)
endfunction()

# Changes `object` in place. One for another processor, or without fused instructions, stays as it is.
function(unfuse_arm64 object)
  file(READ ${object} machine OFFSET 18 LIMIT 2 HEX)
  if(NOT machine STREQUAL b700)  # EM_AARCH64
    return()
  endif()
  find_fused(instructions ${object})
  list(LENGTH instructions count)
  if(count EQUAL 0)
    return()
  endif()

  set(stubs "")
  foreach(instruction IN LISTS instructions)
    make_stub(stub "${instruction}")
    string(APPEND stubs "${stub}")
  endforeach()
  file(WRITE ${object}.stubs.s "${stubs}.Llua:\n")
  run_binutil(as --noexecstack ${object}.stubs.s -o ${object}.stubs)
  execute_process(COMMAND ${LINKER} --relocatable ${object}.stubs ${object} -o ${object}.joined COMMAND_ERROR_IS_FATAL ANY)

  # CMake cannot write binary files, so the assembler copies this one, with a jump in place of each instruction.
  run_binutil(objdump --section-headers --section=.text ${object}.joined)
  string(REGEX MATCH "([0-9a-f]+) +2\\*\\*" header "${output}")
  math(EXPR stub_at "0x${CMAKE_MATCH_1}")
  math(EXPR lua_at "${stub_at} + ${count} * ${stub_bytes}")
  set(copy ".Lfile:\n")
  set(copied 0)
  foreach(instruction IN LISTS instructions)
    string(REGEX MATCH "^[0-9a-f]+" address "${instruction}")
    math(EXPR at "${lua_at} + 0x${address}")
    string(APPEND copy ".incbin \"${object}.joined\", ${copied}, ${at} - ${copied}\nb .Lfile + ${stub_at}\n")
    math(EXPR copied "${at} + 4")
    math(EXPR stub_at "${stub_at} + ${stub_bytes}")
  endforeach()
  file(WRITE ${object}.copy.s "${copy}.incbin \"${object}.joined\", ${copied}\n")
  run_binutil(as ${object}.copy.s -o ${object}.copy)
  run_binutil(objcopy --output-target=binary --only-section=.text ${object}.copy ${object})

  find_fused(instructions ${object})
  list(LENGTH instructions left)
  if(NOT left EQUAL count)  # each stub has one
    message(FATAL_ERROR "The fused instructions of ${ARCHIVE} could not be replaced. Build with an archive that was compiled with "
                        "-ffp-contract=off: -DCOTERIE_LUA_ARCHIVE=PATH")
  endif()
endfunction()
