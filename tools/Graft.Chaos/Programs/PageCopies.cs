using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Graft.Chaos;

/// <summary>
/// Checks that every machine has a copy of the application's database. <c>graft status</c> reports only on the first
/// group.
/// </summary>
/// <param name="nodes">The addresses of all nodes.</param>
internal sealed partial class PageCopies(IReadOnlyList<string> nodes) : IDisposable
{
    // The maximum number of digits in a member's lag, measured in entries.
    private const int LagDigitsMax = 3;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(5) };

    public void Dispose() => _http.Dispose();

    /// <summary>Waits until every machine has a copy, since another fault may be active.</summary>
    /// <returns>False on timeout.</returns>
    internal async Task<bool> WaitUntilCompleteAsync(ClusterCommands commands, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        while (!await AreCompleteAsync(cancellation) || !await AllVoteAsync(commands, cancellation))
        {
            if (Stopwatch.GetElapsedTime(start) > Patience)
            {
                return false;
            }

            await Task.Delay(Pause, cancellation);
        }

        return true;
    }

    // A member that has the log votes only after applying it. Check with graft doctor, as an operator would.
    private async Task<bool> AllVoteAsync(ClusterCommands commands, CancellationToken cancellation)
    {
        (_, string output) = await commands.TypeAsync(cancellation, "doctor");
        string[] words = output.Split(default(char[]), StringSplitOptions.RemoveEmptyEntries);

        // Without a leader the warning would be absent too, so check the metrics again.
        return !string.Join(' ', words).Contains("machines lack", StringComparison.Ordinal)
            && await AreCompleteAsync(cancellation);
    }

    private async Task<bool> AreCompleteAsync(CancellationToken cancellation)
    {
        string[] metrics = await Task.WhenAll(nodes.Select(node => ReadAsync(node, cancellation)));
        MatchCollection lags = Lag().Matches(string.Concat(metrics));
        HashSet<string> members = MembersOf("g1");
        return members.Count == nodes.Count && members.SetEquals(MembersOf("g2"));

        // The leader exports one lag metric for each other member.
        HashSet<string> MembersOf(string group) =>
            [
                with(StringComparer.Ordinal),
                .. lags.Where(lag => lag.Groups["group"].Value == group && lag.Groups["lag"].Length <= LagDigitsMax)
                    .SelectMany(static lag => new[] { lag.Groups["node"].Value, lag.Groups["peer"].Value }),
            ];
    }

    private async Task<string> ReadAsync(string node, CancellationToken cancellation)
    {
        try
        {
            return await _http.GetStringAsync(new Uri($"http://{node}/metrics"), cancellation);
        }
        catch (Exception down)
            when (down is HttpRequestException
                || (down is TaskCanceledException && !cancellation.IsCancellationRequested)
            )
        {
            return "";
        }
    }

    [GeneratedRegex(
        """_lag\{graft_node="(?<node>n\d+)",graft_group="(?<group>g\d+)",graft_peer="(?<peer>n\d+)"\} (?<lag>\d+)""",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 1000
    )]
    private static partial Regex Lag();
}
