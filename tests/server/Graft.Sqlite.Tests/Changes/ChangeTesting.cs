namespace Graft.Sqlite.Tests;

/// <summary>Helpers for tests of row changes.</summary>
internal static class ChangeTesting
{
    internal static readonly ChangeRetention Smallest = new(TimeSpan.FromDays(1), ChangeRetention.BytesMin);

    /// <summary>Opens a database under effects replication, with row changes on.</summary>
    internal static async Task<TestDatabase> OpenAsync(
        ChangeRetention? retention = null,
        TimeProvider? time = null,
        SqlRules? rules = null
    )
    {
        TestDatabase database = await TestDatabase.OpenAsync(options =>
            options with
            {
                Time = time ?? options.Time,
                Rules = rules ?? options.Rules,
            }
        );
        await database.SetRetentionAsync(retention ?? ChangeRetention.Default);
        return database;
    }

    internal static async Task SetRetentionAsync(this TestDatabase database, ChangeRetention? retention) =>
        Assert.Null(
            (await SnapshotTests.ExecuteAloneAsync(database, SqlWire.EncodeChangeRetention(retention))).Refusal
        );

    internal static async Task WriteAsync(this TestDatabase database, string sql) =>
        Assert.Null((await database.ExecuteAsync(sql)).FirstFailure);

    /// <summary>Subscribes, and returns once the subscription has its start position.</summary>
    internal static async Task<ChangeSubscription> SubscribeAsync(this TestDatabase database, params string[] tables)
    {
        ChangeSubscription subscription = database.Subscribe(new ChangeStreamOptions { Tables = tables });
        Assert.Empty(await subscription.DrainAsync());
        return subscription;
    }

    internal static ChangeSubscription Subscribe(this TestDatabase database, ChangeStreamOptions options) =>
        new(options, (query, _, _, cancellation) => database.Machine.QueryAsync(query, cancellation));

    internal static ValueTask<IReadOnlyList<RowChange>> PageAsync(
        this ChangeSubscription subscription,
        int seconds = 0
    ) => subscription.NextAsync(TimeSpan.FromSeconds(seconds), TestContext.Current.CancellationToken);

    /// <summary>Reads everything up to the newest change.</summary>
    internal static async Task<List<RowChange>> DrainAsync(this ChangeSubscription subscription)
    {
        var changes = new List<RowChange>();
        do
        {
            changes.AddRange(await subscription.PageAsync());
        } while (!subscription.IsCaughtUp);
        return changes;
    }

    /// <summary>Reads everything up to the newest change, as text.</summary>
    internal static async Task<string> TextAsync(this ChangeSubscription subscription) =>
        Text(await subscription.DrainAsync());

    internal static string Text(IEnumerable<RowChange> changes) =>
        string.Join(
            "; ",
            changes.Select(static change =>
                string.Join(
                    ' ',
                    new[]
                    {
                        change.Kind.ToString(),
                        change.Table,
                        change.Before is null ? null : string.Join(',', change.Before),
                        change.After is null ? null : string.Join(',', change.After),
                    }.OfType<string>()
                )
            )
        );

    internal static async Task<ChangeStreamError> ErrorAsync(this ChangeSubscription subscription) =>
        (await Assert.ThrowsAsync<ChangeStreamException>(subscription.DrainAsync)).Error;
}
