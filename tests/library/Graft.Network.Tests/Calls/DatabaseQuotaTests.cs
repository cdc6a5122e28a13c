using Graft.Consensus;
using Graft.Network.Tests.Links;

namespace Graft.Network.Tests.Calls;

public sealed class DatabaseQuotaTests
{
    private static readonly GroupId Default = new(1);
    private static readonly GroupId Shop = GroupNames.FirstIdOf(default);
    private static readonly GroupId Blog = new(Shop.Value + 1);

    [Theory]
    [InlineData(6, 100, 100_000)]
    [InlineData(100, 8, 100_000)]
    [InlineData(100, 100, 8500)]
    public void A_busy_database_does_not_block_the_forwarded_calls_of_others(int perConnection, int calls, int bytes) =>
        TestNetwork.Play(async town =>
        {
            (_, TestHost host) = await town.StartAsync(2, options =>
                options with
                {
                    CallsPerConnectionMax = perConnection,
                    CallsMax = calls,
                    CallBytesMax = bytes,
                }
            );
            (Endpoint follower, _) = await town.StartAsync(3);
            follower.SetAddress(new NodeId(2), TestNetwork.AddressOf(2));

            // The second round shows that the first has returned its budget.
            for (int round = 0; round < 2; round++)
            {
                var gate = new TaskCompletionSource<CallReply>(TaskCreationOptions.RunContinuationsAsynchronously);
                host.Service = (request, _) => request.Group == Shop ? new(gate.Task) : new(new CallReply(8, default));
                Task<int>[] queued = [.. Enumerable.Repeat(Shop, 10).Select(CallAsync)];
                await town.World.DelayAsync(TimeSpan.FromSeconds(1));

                (int, int, int) seen = (
                    await CallAsync(Blog),
                    await CallAsync(Default),
                    queued.Count(static call => !call.IsCompleted)
                );
                gate.SetResult(default);
                await town.World.DelayAsync(TimeSpan.FromSeconds(1));

                Assert.Equal((8, 8, 6), seen);
            }

            async Task<int> CallAsync(GroupId group) =>
                (
                    await follower.CallAsync(
                        new NodeId(2),
                        1,
                        group,
                        new byte[1000],
                        TimeSpan.FromSeconds(10),
                        0,
                        default
                    )
                ).Status;
        });

    [Fact]
    public void Users_of_the_same_name_share_a_quota_only_within_a_database()
    {
        var hello = new Hello
        {
            Kind = ConnectionKind.Call,
            Login = new Login(LoginKind.User, "app", 0),
            ProvedBy = Verifier.OfSecret(new string('s', 32)),
        };

        Assert.Distinct([OwnerIn(Default), OwnerIn(Shop), OwnerIn(Blog)], StringComparer.Ordinal);
        Assert.Equal(OwnerIn(Default), OwnerIn(null));

        string OwnerIn(GroupId? group) => SharedCallLimits.OwnerOf(hello with { Group = group });
    }
}
