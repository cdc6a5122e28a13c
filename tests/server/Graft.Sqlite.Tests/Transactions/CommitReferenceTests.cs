#pragma warning disable MA0040, xUnit1051 // Simulations on virtual time need no cancellation.
using static Graft.Sqlite.Tests.LockCluster;

namespace Graft.Sqlite.Tests;

/// <summary>A commit by reference takes effect exactly once, whichever node receives it.</summary>
[Trait("Tier", "All")]
public sealed class CommitReferenceTests
{
    [Fact]
    public void A_repeated_reference_gets_the_first_result_from_the_next_leader() =>
        Play(
            static async (_, at) =>
            {
                var numbered = new NumberedWrites(at("a").Group, at("a").Machine.Time);
                SqlTransaction transaction = await BeginAsync(at("a"), command => numbered.SendAsync(
                        async options =>
                        {
                            Assert.NotNull(CommitReference.Find(command));
                            await at("a").Group.WriteAsync(command, options);
                            await at("a").Group.TransferLeadershipAsync();
                            return await at("b").Group.WriteAsync(command, options);
                        },
                        default,
                        default
                    ));

                await IncrementAsync(transaction);

                Assert.Equal("1", await QueryAsync(at("b"), Read));
                Assert.Equal(
                    (0, 1L),
                    (at("a").Machine.OpenTransactions.Open, at("a").Machine.OpenTransactions.Committed)
                );
            }
        );

    [Fact]
    public void A_reference_that_the_next_leader_does_not_know_is_followed_by_the_command() =>
        Play(
            static async (_, at) =>
            {
                var areReferences = new List<bool>();
                SqlTransaction transaction = await BeginAsync(at("a"), command =>
                {
                    areReferences.Add(CommitReference.Find(command) is not null);
                    return at("b").Group.WriteAsync(command);
                });
                await RunAsync(transaction, Add);
                await at("a").Group.TransferLeadershipAsync();

                await transaction.CommitAsync();

                Assert.Equal([true, false], areReferences);
                Assert.Equal("1", await QueryAsync(at("b"), Read));
            }
        );

    [Fact]
    public void The_rejection_of_release_0_4_0_is_recognized() =>
        Assert.True(
            CommitReference.IsUnknown(
                new SqlFailure(
                    SqlFailure.OfRequest,
                    ResultCode.Error,
                    "Expected the flags of a transaction, found 0x80."
                )
            )
        );

    [Fact]
    public void A_command_that_is_too_large_for_a_reference_is_fetched() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction transaction = await BeginAsync(at("a"), async command =>
                {
                    if (at("a").Machine.Remote.Expand(command) is { } expanding)
                    {
                        await expanding;
                        throw new RejectedException(RejectReason.TooLarge, "The command is too large.");
                    }

                    return await at("a").Group.WriteAsync(command);
                });

                await IncrementAsync(transaction);

                Assert.Equal("1", await QueryAsync(at("b"), Read));
            }
        );

    [Fact]
    public void Another_account_cannot_commit_the_transaction() =>
        Play(
            static async (_, at) =>
            {
                SqlTransaction transaction = await BeginRemoteAsync(at("a"), Limit);
                await RunAsync(transaction, Add);
                using var prefix = new SqlByteWriter();
                SqlCommandCodec.WriteAs(prefix, "eve");
                byte[] command = [.. prefix.Written, .. new CommitReference(transaction.Id, 2).Encode()];

                WriteResult result = await at("a").Group.WriteAsync(command);

                Assert.True(CommitReference.IsUnknown(SqlAnswerCodec.FindFailure(result.Answer)));
                await IncrementAsync(transaction);
                Assert.Equal("2", await QueryAsync(at("b"), Read));
            }
        );

    [Fact]
    public void A_violated_foreign_key_leaves_the_transaction_open() =>
        Play(
            static async (_, at) =>
            {
                await WriteAsync(at("a"), "CREATE TABLE child(parent REFERENCES item DEFERRABLE INITIALLY DEFERRED)");
                SqlTransaction transaction = await BeginRemoteAsync(at("a"), Limit);
                await RunAsync(transaction, "INSERT INTO child VALUES (1)");

                TransactionRefusedException refused = await Assert.ThrowsAsync<TransactionRefusedException>(async () =>
                    await transaction.CommitAsync()
                );

                Assert.Equal(ResultCode.ConstraintForeignKey, refused.Failure.Code);
                await IncrementAsync(transaction);
                Assert.Equal("1", await QueryAsync(at("b"), "SELECT * FROM child"));
            }
        );

    private static ValueTask<SqlTransaction> BeginAsync(
        SqliteDatabase node,
        Func<ReadOnlyMemory<byte>, ValueTask<WriteResult>> write
    ) =>
        SqlTransaction.BeginAsync(
            (query, level, cancellation) => node.Group.QueryAsync(query, level, Limit, cancellation),
            (command, _) => write(command),
            Locking
        );
}
