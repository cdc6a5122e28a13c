using System.Globalization;
using System.Text;
using Graft.Network;

namespace Graft.Cli;

/// <summary>
/// The history that <c>status --watch</c> shows below the status: write rate, replication lag and recent events.
/// </summary>
internal sealed class StatusHistory
{
    private const int Length = 40;
    private const int EventsMax = 8;

    // Sparkline characters, from zero to the maximum.
    private const string Levels = "_.-=#";

    private readonly List<double> _rates = [];
    private readonly List<double> _lags = [];
    private readonly List<string> _events = [];
    private readonly ClusterChanges _leaders;
    private (DateTimeOffset At, ulong Index)? _last;
    private MembersView? _view;

    internal StatusHistory() =>
        _leaders = new ClusterChanges(node =>
            _view?.Find(node) is { } member ? NodeNames.Name(member) : node.ToString()
        );

    /// <param name="now">The time of the poll.</param>
    /// <param name="view">The leader's response, or null if no leader responded.</param>
    internal void Record(DateTimeOffset now, MembersView? view)
    {
        _view = view ?? _view;
        foreach (string line in _leaders.Observe(now, view))
        {
            Keep(_events, $"{now.ToLocalTime().ToString("HH:mm:ss", CultureInfo.InvariantCulture)}  {line}", EventsMax);
        }

        // If the leader lost its last entries, count from its current index.
        ulong index = view?.Last.Value ?? 0;
        if (_last is { } last && now > last.At)
        {
            Keep(
                _rates,
                view is null || index < last.Index ? 0 : (index - last.Index) / (now - last.At).TotalSeconds,
                Length
            );
            Keep(_lags, view is null ? 0 : view.Members.Max(static member => (double)member.Lag), Length);
        }

        _last = view is null ? _last : (now, index);
    }

    public override string ToString()
    {
        var text = new StringBuilder();
        if (_rates.Count > 0)
        {
            text.Append(
                CultureInfo.InvariantCulture,
                $"\nentries/s {_rates[^1], 7:N0}  {Line(_rates)}\ntrails by {_lags[^1], 7:N0}  {Line(_lags)}\n"
            );
        }

        return text.Append(_events.Count > 0 ? "\n" : "")
            .AppendJoin("", _events.Select(static line => $"{line}\n"))
            .ToString();
    }

    /// <summary>Renders a sparkline, with a denser character for each higher value.</summary>
    internal static string Line(IReadOnlyCollection<double> figures)
    {
        double most = figures.Max();
        return string.Concat(
            figures.Select(figure =>
                Levels[figure <= 0 ? 0 : Math.Max(1, (int)Math.Ceiling(figure / most * (Levels.Length - 1)))]
            )
        );
    }

    private static void Keep<T>(List<T> all, T one, int most)
    {
        all.Add(one);
        if (all.Count > most)
        {
            all.RemoveAt(0);
        }
    }
}
