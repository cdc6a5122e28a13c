using System.Buffers.Text;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Graft.Server;

/// <summary>The counters through which SQL can observe earlier writes on a connection.</summary>
/// <param name="LastRowId">The value of <c>last_insert_rowid()</c>.</param>
/// <param name="Changes">The value of <c>changes()</c>.</param>
/// <param name="AreLost">Whether there were writes whose counters are no longer known.</param>
internal readonly record struct ConnectionNumbers(long LastRowId, long Changes, bool AreLost = false)
{
    // A baton prefix that can't be mistaken for a node id.
    private const string Mark = "free";
    private const string Unknown = "lost";
    private const int OwnerBytes = 9;

    /// <summary>The counters of a connection that was lost.</summary>
    internal static ConnectionNumbers Lost => new(0, 0, AreLost: true);

    /// <summary>
    /// Reads the counters from a Hrana baton. Returns null if the baton contains none or belongs to another user.
    /// </summary>
    /// <param name="baton">The baton.</param>
    /// <param name="user">The user who sent the baton.</param>
    internal static ConnectionNumbers? Read(string baton, string user) =>
        baton.Split('.') switch
        {
            [Mark, var owner, Unknown] when owner == MarkOf(user) => Lost,
            [Mark, var owner, var lastRowId, var changes]
                when owner == MarkOf(user)
                    && long.TryParse(
                        lastRowId,
                        NumberStyles.AllowLeadingSign,
                        CultureInfo.InvariantCulture,
                        out long row
                    )
                    && long.TryParse(changes, NumberStyles.None, CultureInfo.InvariantCulture, out long count) =>
                new ConnectionNumbers(row, count),
            _ => null,
        };

    /// <summary>Encodes the counters as a Hrana baton with which any node can continue the stream.</summary>
    internal string ToBaton(string user) =>
        AreLost
            ? $"{Mark}.{MarkOf(user)}.{Unknown}"
            : string.Create(CultureInfo.InvariantCulture, $"{Mark}.{MarkOf(user)}.{LastRowId}.{Changes}");

    // This hash of the user is not a security measure, since another user's baton grants nothing. It detects an
    // application that mixes up connections.
    private static string MarkOf(string user) =>
        Base64Url.EncodeToString(SHA256.HashData(Encoding.UTF8.GetBytes(user)).AsSpan(0, OwnerBytes));
}
