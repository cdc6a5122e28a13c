using Graft.Consensus;
using Graft.Network;

namespace Graft.Data.Tests;

/// <summary>The provider sends its statements with the native protocol's SQL call.</summary>
public sealed class SqlCallTests
{
    // The method numbers are part of the wire format.
    private const ushort Read = 2;
    private const ushort Sql = 49;

    private static CancellationToken None => CancellationToken.None;

    [Fact]
    public void Queries_and_transactions_use_the_SQL_call_which_a_guard_authorizes_as_a_query() =>
        DataWorld.Play(async world =>
        {
            var guard = new RecordingGuard();
            world.Nodes.ChangeSeams = (_, seams) => seams with { Guard = guard };
            foreach (string node in (string[])["c", "b", "a"])
            {
                await world.Nodes.StopAsync(node);
                await world.Nodes.StartAsync(node);
            }

            await using GraftConnection connection = await world.Connect().OpenConnectionAsync(None);

            await connection.InTransactionAsync(_ => connection.SendAsync("CREATE TABLE t AS SELECT 7", None), None);
            object? value = await connection.FetchAsync("SELECT * FROM t", None);
            guard.RejectsQueries = true;
            Exception? rejected = await Record.ExceptionAsync(() => connection.FetchAsync("SELECT * FROM t", None));

            Assert.Equal(7L, value);
            Assert.Contains(Sql, guard.Methods);
            Assert.DoesNotContain(Read, guard.Methods);
            Assert.Contains(
                "No queries.",
                Assert.IsType<GraftSqlException>(rejected).Message,
                StringComparison.Ordinal
            );
        });

    [Fact]
    public void A_leader_without_a_quorum_serves_no_linearizable_query() =>
        DataWorld.Play(async world =>
        {
            await using GraftConnection connection = await world.Connect().OpenConnectionAsync(None);
            await connection.SendAsync("CREATE TABLE t AS SELECT 1 AS n", None);
            world.Nodes.Network.Cut("a", "b");
            world.Nodes.Network.Cut("a", "c");
            world.Silence("a");
            await using GraftConnection other = await world.Connect().OpenConnectionAsync(None);
            await other.SendAsync("UPDATE t SET n = 2", None);
            world.Hear("a");

            Assert.Equal(2L, await connection.FetchAsync("SELECT n FROM t", None));
        });

    private sealed class RecordingGuard : IAuditingGuard
    {
        public Credential? Credential => null;

        internal HashSet<ushort> Methods { get; } = [];

        internal bool RejectsQueries { get; set; }

        public ValueTask<IAuditingGuard> ForCallAsync(
            Hello caller,
            GroupId group,
            ushort method,
            TimeSpan timeout,
            CancellationToken cancellationToken
        )
        {
            Methods.Add(method);
            return new(this);
        }

        public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query) =>
            RejectsQueries ? throw new RejectedException(RejectReason.Unauthorized, "No queries.") : query;

        public HelloRefusal? Judge(Hello hello) => null;

        public bool Asks(Login login) => false;

        public Verifier? Find(Login login, string remote) => null;

        public void Tell(Login login, string remote, bool isProved) { }

        public void Admit(Hello caller, ushort method) { }

        public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command) => command;

        public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) => answer;

        public string? AccountOf(Hello caller) => null;

        public bool MayResolveAll(Hello caller) => true;

        public string? DescribeForAudit(ReadOnlyMemory<byte> command) => null;

        public string? DescribeDatabaseCall(ReadOnlySpan<byte> body) => null;

        public bool IsRejection(ReadOnlyMemory<byte> result) => false;
    }
}
