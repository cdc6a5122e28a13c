using Graft.Consensus;

namespace Graft.Grpc.Tests;

/// <summary>The client's own settings never make it misreport a write.</summary>
public sealed class ClientLimitTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_write_whose_response_exceeds_the_clients_limit_has_an_unknown_outcome()
    {
        await using GrpcNode node = await GrpcNode.StartAsync();
        using var client = new GraftGrpcClient(
            new GraftGrpcClientOptions
            {
                Addresses = { node.Address },
                ConfigureChannel = static channel => channel.MaxReceiveMessageSize = 100,
            }
        );

        await Assert.ThrowsAsync<UnknownOutcomeException>(() =>
            client.WriteAsync(Enumerable.Repeat((byte)'x', 200).ToArray(), cancellation: Token).AsTask()
        );

        Assert.Single(node.Machine.Applied);
    }

    [Theory]
    [InlineData("/dev/shop/", null)]
    [InlineData("/?database=shop", null)]
    [InlineData("/", "")]
    public void A_selection_that_would_reach_the_default_database_is_refused(string path, string? database)
    {
        var options = new GraftGrpcClientOptions { Addresses = { new Uri($"http://node{path}") }, Database = database };

        Assert.Throws<ArgumentException>(options.Validate);
    }

    [Fact]
    public async Task Later_changes_to_the_options_have_no_effect()
    {
        await using GrpcNode node = await GrpcNode.StartAsync();
        var options = new GraftGrpcClientOptions { Addresses = { node.Address } };
        using var client = new GraftGrpcClient(options);

        options.Group = new GroupId(9);
        await client.WriteAsync("x"u8.ToArray(), cancellation: Token);

        Assert.Single(node.Machine.Applied);
    }
}
