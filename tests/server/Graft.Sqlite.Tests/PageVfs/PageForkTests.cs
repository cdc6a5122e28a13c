using Graft.Pages;

namespace Graft.Sqlite.Tests;

public sealed class PageForkTests : IDisposable
{
    private readonly PagedDatabase _database = new();
    private readonly List<Pin> _pins = [];
    private readonly PageForkStore _forks;

    public PageForkTests()
    {
        _database.Commit("CREATE TABLE t(a, b); INSERT INTO t VALUES(1, 'old')");
        _forks = new PageForkStore(_database.Files, NewPin, space: null);
    }

    public void Dispose()
    {
        _forks.Dispose();
        _database.Dispose();
        Assert.Equal(0, _forks.Count);
        Assert.All(_pins, static pin => Assert.Equal(1, pin.Disposals));
    }

    [Fact]
    public void A_fork_sees_its_own_writes_and_sees_later_commits_only_after_a_renewal()
    {
        using PageFork fork = _forks.Take();
        using var session = new WriterSession(fork.Open(), fork.Factory);
        _database.Commit("UPDATE t SET b='new'");

        session.Begin();
        session.Connection.Execute("INSERT INTO t VALUES(2, 'own')");
        Assert.Equal("old,own", session.Connection.Scalar("SELECT group_concat(b) FROM t"));
        session.RollBack();
        fork.Suspend();

        Assert.Equal(1, _pins[0].Disposals);
        Assert.True(_forks.TryRenew(fork));
        Assert.Equal("new", session.Connection.Scalar("SELECT group_concat(b) FROM t"));
    }

    [Fact]
    public void A_large_transaction_spills_and_its_fork_is_not_reused()
    {
        using PageFork fork = _forks.Take();
        using var session = new WriterSession(fork.Open(), fork.Factory);
        session.Connection.Execute("PRAGMA cache_size=10");

        session.Begin();
        session.Connection.Execute(PageVfsTests.Insert(200, 4000));
        Assert.Equal("ok", session.Connection.Scalar("PRAGMA integrity_check"));
        Assert.Equal("201", session.Connection.Scalar("SELECT count(*) FROM t"));
        session.RollBack();
        fork.Suspend();

        Assert.False(_forks.TryRenew(fork));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_fork_is_lost_when_its_pin_is_cancelled_or_its_store_is_closed(bool closesStore)
    {
        using PageFork fork = _forks.Take();
        using var session = new WriterSession(fork.Open(), fork.Factory);

        _pins[0].IsCancelled = !closesStore;
        if (closesStore)
        {
            _forks.Dispose();
        }

        Assert.Equal((true, false), (fork.IsLost, fork.CanRenew));
        SqliteException failed = Assert.Throws<SqliteException>(() => session.Connection.Scalar("SELECT * FROM t"));
        Assert.Equal(ResultCode.InputOutputRead, failed.Code);
    }

    [Fact]
    public void A_fork_is_not_renewed_by_the_store_of_another_generation()
    {
        using PageFork fork = _forks.Take();
        using var other = new PageForkStore(_database.Files, NewPin, space: null);

        Assert.False(other.TryRenew(fork));
    }

    private Pin NewPin()
    {
        _pins.Add(new Pin(_database.Committed, _database.Version));
        return _pins[^1];
    }

    private sealed class Pin(IPageSource pages, long version) : IForkPin
    {
        public IPageSource Pages => pages;

        public long Version => version;

        public bool IsCancelled { get; set; }

        internal int Disposals { get; private set; }

        public void Dispose() => Disposals++;
    }
}
