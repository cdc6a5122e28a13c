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
    /// <param name="vitals">The members' health, if it was queried.</param>
    internal void Record(DateTimeOffset now, MembersView? view, MemberHealth? vitals = null)
    {
        _view = view ?? _view;
        foreach (string line in _leaders.Observe(now, view, vitals))
        {
            Keep(_events, $"{now.ToLocalTime().ToString("HH:mm:ss", CultureInfo.InvariantCulture)}  {line}", EventsMax);
        }

        // The last index can decrease if the leader lost entries. In that case, record a rate of 0 and continue from
        // the new index.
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
                $"\nentries/s {_rates[^1], 7:N0}  {Line(_rates)}\nmax lag   {_lags[^1], 7:N0}  {Line(_lags)}\n"
            );
        }

        return text.Append(_events.Count > 0 ? "\n" : "")
            .AppendJoin("", _events.Select(static line => $"{line}\n"))
            .ToString();
    }

    /// <summary>Renders a sparkline, with a denser character for each higher value.</summary>
    internal static string Line(IReadOnlyCollection<double> values)
    {
        double max = values.Max();
        return string.Concat(
            values.Select(value =>
                Levels[value <= 0 ? 0 : Math.Max(1, (int)Math.Ceiling(value / max * (Levels.Length - 1)))]
            )
        );
    }

    private static void Keep<T>(List<T> items, T item, int capacity)
    {
        items.Add(item);
        if (items.Count > capacity)
        {
            items.RemoveAt(0);
        }
    }
}
