using System.Collections.Concurrent;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Records which tokens clients have used at this node. Thread-safe.</summary>
internal sealed class TokenUsage
{
    // Long enough for a weekly job.
    private static readonly TimeSpan UsedWithin = TimeSpan.FromDays(7);
    private static readonly TimeSpan RejectedWithin = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, Use> _uses = new(StringComparer.Ordinal);
    private readonly Lock _saving = new();
    private readonly string? _path;
    private string[] _saved = [];

    /// <param name="directory">The data directory, or null to keep the record in memory only.</param>
    internal TokenUsage(string? directory = null)
    {
        _path = directory is null ? null : Path.Join(directory, "token-use");
        try
        {
            _saved = File.Exists(_path) ? File.ReadAllLines(_path) : [];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Each token is recorded again at its next use.
        }

        foreach (string line in _saved)
        {
            if (
                line.Split(' ') is [var id, var text]
                && long.TryParse(text, CultureInfo.InvariantCulture, out long ticks)
                && ticks >= 0
            )
            {
                _uses[id] = new Use(ticks);
            }
        }
    }

    /// <summary>Stores the times for the next start. They are rounded to hours, so the file rarely changes.</summary>
    internal void Save()
    {
        lock (_saving)
        {
            string[] lines =
            [
                .. from each in _uses
                let hour = each.Value.Last / TimeSpan.TicksPerHour
                select string.Create(CultureInfo.InvariantCulture, $"{each.Key} {hour * TimeSpan.TicksPerHour}"),
            ];
            try
            {
                if (_path is not null && !lines.SequenceEqual(_saved, StringComparer.Ordinal))
                {
                    File.WriteAllLines(_path, lines);
                    _saved = lines;
                }
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // The next call tries again.
            }
        }
    }

    /// <summary>Records a successful use of a token, or an attempt to use an expired one.</summary>
    internal void Record(AccountToken token, DateTimeOffset now) =>
        _uses.GetOrAdd(token.Id, static (_, ticks) => new Use(ticks), now.UtcTicks).Last = now.UtcTicks;

    /// <summary>Returns the token in use that expires first, or null if none expires.</summary>
    internal AccountToken? FindFirstToExpire(AccountList accounts, DateTimeOffset now)
    {
        List<AccountToken> used = [];
        foreach ((string id, Use use) in _uses)
        {
            long idle = now.UtcTicks - use.Last;

            // A token that the accounts lack is kept, because a starting node may not have loaded them yet.
            if (idle > UsedWithin.Ticks)
            {
                _uses.TryRemove(id, out _);
            }
            else if (
                accounts.Tokens.GetValueOrDefault(id) is { } token
                && (
                    !(token.Expires <= now)
                    || (use.Last >= token.Expires!.Value.UtcTicks && idle < RejectedWithin.Ticks)
                )
            )
            {
                used.Add(token);
            }
        }

        return used.Where(static token => token.Expires is not null).MinBy(static token => token.Expires);
    }

    private sealed class Use(long ticks)
    {
        private long _last = ticks;

        internal long Last
        {
            get => Volatile.Read(ref _last);
            set => Volatile.Write(ref _last, value);
        }
    }
}
