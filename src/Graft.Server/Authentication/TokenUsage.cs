using System.Collections.Concurrent;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>Records which tokens clients have used at this node since it started. Thread-safe.</summary>
internal sealed class TokenUsage
{
    // Long enough for a weekly job.
    private static readonly TimeSpan UsedWithin = TimeSpan.FromDays(7);
    private static readonly TimeSpan RejectedWithin = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, Use> _uses = new(StringComparer.Ordinal);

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
            if (accounts.Tokens.GetValueOrDefault(id) is not { } token || idle > UsedWithin.Ticks)
            {
                _uses.TryRemove(id, out _);
            }
            else if (
                !(token.Expires <= now) || (use.Last >= token.Expires!.Value.UtcTicks && idle < RejectedWithin.Ticks)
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
