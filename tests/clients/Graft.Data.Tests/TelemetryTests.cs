using System.Diagnostics;
using Graft.Tests;

namespace Graft.Data.Tests;

/// <summary>Each command emits an OpenTelemetry activity without literal values, which may be secrets.</summary>
public sealed class TelemetryTests(SharedServer server)
{
    [Fact]
    public void A_command_is_an_activity()
    {
        using var outer = new Activity("the test").Start();
        var seen = new List<Activity>();
        using ActivityListener listener = Listen(outer, seen);
        using GraftConnection connection = server.Open();

        connection.Run("CREATE TABLE told(n UNIQUE, secret)");
        connection.Run("INSERT INTO told VALUES (1, 'hidden')");
        Assert.Throws<GraftSqlException>(() => connection.Run("INSERT INTO told VALUES (1, x'00')"));

        Assert.Equal(["CREATE told", "INSERT told", "INSERT told"], seen.Select(static each => each.DisplayName));
        Assert.Equal("INSERT INTO told VALUES (?, ?)", seen[1].GetTagItem("db.query.text"));
        Assert.Equal("INSERT", seen[1].GetTagItem("db.operation.name"));
        Assert.Equal(ActivityStatusCode.Error, seen[2].Status);
        Assert.Equal("2067", seen[2].GetTagItem("db.response.status_code"));
    }

    [Fact]
    public void A_commit_is_an_activity_with_the_address_of_the_node_that_responded() =>
        DataWorld.Play(async world =>
        {
            using var outer = new Activity("the test").Start();
            var seen = new List<Activity>();
            using ActivityListener listener = Listen(outer, seen);
            GraftDataSource source = world.Connect($"Host={MemoryCluster.At("c")}");
            await using GraftConnection connection = await source.OpenConnectionAsync(CancellationToken.None);

            await connection.InTransactionAsync(
                _ => connection.SendAsync("CREATE TABLE t(n)", CancellationToken.None),
                CancellationToken.None
            );

            Assert.Equal(["CREATE t", "COMMIT"], seen.Select(static each => each.DisplayName));
            Assert.All(seen, static each => Assert.Equal("a", each.GetTagItem("server.address")));
        });

    private static ActivityListener Listen(Activity outer, List<Activity> seen)
    {
        var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Graft.Data",
            Sample = (ref ActivityCreationOptions<ActivityContext> options) =>
                options.Parent.TraceId == outer.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,

            // A listener also receives the activities that only another test's listener has sampled.
            ActivityStopped = activity =>
            {
                if (activity.TraceId == outer.TraceId)
                {
                    seen.Add(activity);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        return listener;
    }
}
