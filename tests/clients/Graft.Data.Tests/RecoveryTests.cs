using System.Data;
using Graft.Network;

namespace Graft.Data.Tests;

/// <summary>Tests that an application needs no restart after a rejected login or a rebuilt cluster.</summary>
public sealed class RecoveryTests
{
    private static CancellationToken None => CancellationToken.None;

    [Theory]
    [InlineData("Pooling=True")]
    [InlineData("Pooling=False")]
    public void A_rejected_login_is_retried_with_back_off(string settings) =>
        DataWorld.Play(async world =>
        {
            var guard = new Guard();
            world.Nodes.ChangeSeams = (_, seams) => seams with { Guard = guard };
            await StopAllAsync(world);
            await world.Nodes.StartAsync("z");
            GraftDataSource source = world.Connect(settings);
            await using GraftConnection connection = source.CreateConnection(),
                concurrent = source.CreateConnection();

            for (int i = 0; i < 60; i++)
            {
                GraftSqlException failed = await Assert.ThrowsAsync<GraftSqlException>(() =>
                    connection.OpenAsync(None)
                );
                Assert.Equal(23, failed.SqliteErrorCode);
                await world.DelayAsync(250);
            }

            guard.IsAccepting = true;
            await world.DelayAsync(7_500);
            await Task.WhenAll(connection.OpenAsync(None), concurrent.OpenAsync(None));

            Assert.InRange(guard.Rejections, 5, 10);
            Assert.Equal(1L, await connection.FetchAsync("SELECT 1", None));
        });

    [Theory]
    [InlineData("SELECT 1", false)]
    [InlineData("CREATE TABLE t(n)", false)]
    [InlineData("CREATE TABLE t(n)", true)]
    [InlineData(null, false)]
    public void A_connection_to_a_replaced_cluster_is_broken_until_it_is_opened_again(
        string? sql,
        bool isInTransaction
    ) =>
        DataWorld.Play(async world =>
        {
            GraftDataSource source = world.Connect();
            await using GraftConnection connection = await source.OpenConnectionAsync(None);
            await using GraftConnection idle = await source.OpenConnectionAsync(None);
            await connection.SendAsync(isInTransaction ? "BEGIN; CREATE TABLE old(n)" : "CREATE TABLE old(n)", None);
            await StopAllAsync(world);
            world.Wipe("a");
            await world.Nodes.StartAsync("a");

            await Assert.ThrowsAsync<GraftSqlException>(() =>
                sql is null ? connection.BeginTransactionAsync(None).AsTask() : connection.SendAsync(sql, None)
            );
            Assert.Equal((ConnectionState.Broken, ConnectionState.Open), (connection.State, idle.State));
            await connection.OpenAsync(None);

            Assert.Equal(ConnectionState.Open, connection.State);
            Assert.Equal(0L, await connection.FetchAsync("SELECT count(*) FROM sqlite_schema", None));
        });

    [Fact]
    public void A_connection_reports_that_it_is_broken_once_its_transaction_has_ended() =>
        DataWorld.Play(async world =>
        {
            await using GraftConnection connection = await world.Connect().OpenConnectionAsync(None);
            List<string> changes = [];
            connection.StateChange += (_, change) => changes.Add($"{change.OriginalState} to {change.CurrentState}");
            await using (await connection.BeginTransactionAsync(None))
            {
                await connection.SendAsync("CREATE TABLE old(n)", None);
                await StopAllAsync(world);
                world.Wipe("a");
                await world.Nodes.StartAsync("a");

                await Assert.ThrowsAsync<GraftSqlException>(() => connection.SendAsync("CREATE TABLE t(n)", None));
                Assert.Equal(ConnectionState.Open, connection.State);
            }

            Assert.Equal(ConnectionState.Broken, connection.State);
            await connection.OpenAsync(None);

            Assert.Equal(["Open to Broken", "Broken to Closed", "Closed to Open"], changes);
        });

    [Fact]
    public void An_outage_breaks_no_connection_even_if_one_host_belongs_to_another_cluster() =>
        DataWorld.Play(async world =>
        {
            await world.Nodes.StartAsync("z");
            await using GraftConnection connection = await world.Connect("Default Timeout=1").OpenConnectionAsync(None);
            await StopAllAsync(world);

            GraftSqlException failed = await Assert.ThrowsAsync<GraftSqlException>(() =>
                connection.FetchAsync("SELECT 1", None)
            );

            Assert.Equal((true, ConnectionState.Open), (failed.IsTransient, connection.State));
        });

    [Fact]
    public void A_connection_that_has_lost_its_temporary_tables_is_broken_until_it_is_opened_again() =>
        DataWorld.Play(async world =>
        {
            await using GraftConnection connection = await world.Connect("Default Timeout=1").OpenConnectionAsync(None);
            world.CutOff();

            await Assert.ThrowsAsync<GraftSqlException>(() =>
                connection.SendAsync("CREATE TABLE t(n); CREATE TEMP TABLE lost(n)", None)
            );
            Assert.Equal(ConnectionState.Broken, connection.State);
            world.Heal();
            await connection.OpenAsync(None);

            Assert.Equal(1L, await connection.FetchAsync("SELECT 1", None));
        });

    private static async Task StopAllAsync(DataWorld world)
    {
        foreach (string node in (string[])["c", "b", "a"])
        {
            await world.Nodes.StopAsync(node);
        }
    }

    private sealed class Guard : INodeGuard
    {
        public Credential? Credential => null;

        internal bool IsAccepting { get; set; }

        internal int Rejections { get; private set; }

        public HelloRefusal? Judge(Hello hello)
        {
            if (IsAccepting || hello.Node is not null)
            {
                return null;
            }

            Rejections++;
            return new HelloRefusal(RefusalCode.Unauthorized, 0, 0, "Invalid token.");
        }

        public bool Asks(Login login) => false;

        public Verifier? Find(Login login, string remote) => null;

        public void Tell(Login login, string remote, bool isProved) { }

        public void Admit(Hello caller, ushort method) { }

        public ReadOnlyMemory<byte> AdmitWrite(Hello caller, WriteForm form, ReadOnlyMemory<byte> command) => command;

        public ReadOnlyMemory<byte> AdmitQuery(Hello caller, ReadOnlyMemory<byte> query) => query;

        public ReadOnlyMemory<byte> Release(Hello caller, ReadOnlyMemory<byte> answer) => answer;
    }
}
