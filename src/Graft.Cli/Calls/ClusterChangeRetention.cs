using System.Globalization;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The cluster setting that turns row changes on and limits their retention.</summary>
internal static class ClusterChangeRetention
{
    internal const string Key = "changes";

    private static readonly (string Unit, long Seconds)[] Ages = [("d", 86_400), ("h", 3_600), ("m", 60), ("s", 1)];

    /// <summary>Returns the setting in a node's report; null if row changes are off.</summary>
    internal static ChangeRetention? Of(NodeVitals? vitals) =>
        vitals is { ChangesAgeMax: { } age, ChangesBytesMax: { } bytes } ? new ChangeRetention(age, bytes) : null;

    /// <summary>Formats the setting in the form that <see cref="Parse"/> accepts.</summary>
    internal static string Format(ChangeRetention? retention)
    {
        if (retention is null)
        {
            return "off";
        }

        long seconds = (long)retention.Age.TotalSeconds;
        (string Unit, long Seconds) age = seconds == 86_400 ? Ages[1] : Ages.First(each => seconds % each.Seconds == 0);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{seconds / age.Seconds}{age.Unit},{ByteSizes.Format(retention.Bytes)}"
        );
    }

    /// <summary>Parses <c>off</c>, <c>on</c>, an age, a size, or both limits separated by a comma.</summary>
    /// <param name="value">The text.</param>
    /// <param name="current">Supplies each limit that the text omits.</param>
    /// <returns>Null for <c>off</c>.</returns>
    internal static ChangeRetention? Parse(string value, ChangeRetention current)
    {
        if (value is "on" or "off")
        {
            return value == "on" ? current : null;
        }

        (TimeSpan? age, long? bytes) = (null, null);
        foreach (string part in value.Split(',', StringSplitOptions.TrimEntries))
        {
            if (age is null && Durations.TryParse(part, out TimeSpan length))
            {
                age = TimeSpan.FromSeconds((long)length.TotalSeconds);
            }
            else
            {
                bytes = (bytes is null ? ByteSizes.Parse(part) : null)
                    ?? throw Failure.Usage($"{Key}: expected on, off, or limits such as 24h,1GiB, found '{value}'");
            }
        }

        var retention = new ChangeRetention(age ?? current.Age, bytes ?? current.Bytes);
        return retention.Validate() is { } error ? throw Failure.Usage($"{Key}: {error.TrimEnd('.')}") : retention;
    }

    /// <summary>Throws if the cluster can't have row changes. Returns the leader's address and report.</summary>
    internal static async Task<(NodeAddress Address, NodeVitals Vitals)> FindLeaderAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        (NodeAddress Address, NodeVitals Vitals)? leader = await ClusterTimeZone.QueryLeaderAsync(
            run,
            connection,
            cancellation
        );
        return leader?.Vitals switch
        {
            { Program.Length: > 0 } => throw Refuse(
                "row changes aren't available under graft run, which replicates pages and sees no rows"
            ),
            { ReplicatesEffects: true } => leader.Value,
            { ReplicatesEffects: false } => throw Refuse(ChangeErrors.NeedsEffects),
            _ => throw Refuse("row changes require a SQLite cluster whose members all run Graft 0.3.0 or later"),
        };
    }

    /// <summary>Runs <c>graft configuration set changes=VALUE</c>.</summary>
    internal static async Task<int> SetAsync(
        Invocation run,
        Connection connection,
        string value,
        CancellationToken cancellation
    )
    {
        // Report a usage error even if the cluster is unreachable.
        Parse(value, ChangeRetention.Default);
        ChangeRetention? before = Of((await FindLeaderAsync(run, connection, cancellation)).Vitals);
        ChangeRetention? retention = Parse(value, before ?? ChangeRetention.Default);
        byte[] command = SqlWire.EncodeChangeRetention(retention);
        SqlAnswer answer = await connection.CallAsync(
            CallKind.Write,
            async (client, cancel) => SqlWire.DecodeAnswer((await client.WriteAsync(command, default, cancel)).Answer),
            cancellation
        );
        if (answer.FirstFailure is { } refusal)
        {
            throw Refuse(refusal.Message);
        }

        await run.Terminal.Out.WriteAsync(run.IsJson ? JsonText.OfKind("ChangesSettingChanged", json =>
                {
                    json.WriteString("changes", Format(retention));
                    json.WriteString("before", Format(before));
                }) : $"{Key}: {Format(retention)} (before: {Format(before)})\n");
        return 0;
    }

    private static FailureException Refuse(string message) =>
        new(new Failure(FailureCode.Refused, message) { Outcome = Outcome.NotApplied });
}
