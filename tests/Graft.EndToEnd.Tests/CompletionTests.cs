using System.ComponentModel;
using Graft.Testing;

namespace Graft.EndToEnd.Tests;

/// <summary>Tests shell tab completion for <c>graft</c>.</summary>
[Trait("Tier", "All")]
public sealed class CompletionTests : IDisposable
{
    private readonly PageSession _session = new();

    [Fact]
    public async Task Bash_completes_commands_and_flags() =>
        Assert.Equal(
            "start status stop \n--consistency \n",
            await RunAsync(
                "bash",
                """
                source <(graft completion bash)
                offer() {
                  COMP_LINE=$1 COMP_POINT=${#1} COMP_CWORD=$2
                  read -ra COMP_WORDS <<<"$1"
                  _graft
                  printf '%s\n' "${COMPREPLY[@]}" | sort | tr '\n' ' '; echo
                }
                offer "graft st" 1
                offer "graft query --cons" 2
                """
            )
        );

    [Fact]
    public async Task Zsh_completes_commands_whether_it_was_sourced_or_found()
    {
        // Use a nested shell, because completion requires a terminal. The second case loads the script from fpath, as
        // with an installed package.
        const string Ask = """
            zmodload zsh/zpty
            mkdir -p found && graft completion zsh > found/_graft
            offer() {
              zpty shell 'TERM=dumb PS1="> " zsh -f -i'
              zpty -w shell "$1"
              zpty -w shell 'echo re""ady'
              zpty -r -m shell line '*ready*'
              zpty -w -n shell $'graft lead\t'
              zpty -r -m shell line '*graft leader*' && echo completed
              zpty -d shell
            }
            offer 'autoload -Uz compinit; compinit -u -D; source <(graft completion zsh)'
            offer 'fpath=($PWD/found $fpath); autoload -Uz compinit; compinit -u -D'
            """;

        Assert.Equal("completed\ncompleted\n", await RunAsync("zsh", Ask));
    }

    public void Dispose() => _session.Dispose();

    private async Task<string> RunAsync(string shell, string script)
    {
        using CancellationTokenSource bound = HangLimit.Start();
        try
        {
            return await _session.RunAsync(shell, script, bound.Token);
        }
        catch (Win32Exception)
        {
            Prerequisite.Missing($"This test requires {shell}, which is not on the PATH.");
            throw;
        }
    }
}
