namespace Graft.Storage.Tests.Disks;

/// <summary>Tests the disk beside a program that opens its files without sharing them, as virus scanners do.</summary>
public sealed class SharingRetryTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public static bool IsWindows => OperatingSystem.IsWindows();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(32, 4)] // ERROR_SHARING_VIOLATION
    [InlineData(1224, 4)] // ERROR_USER_MAPPED_FILE
    [InlineData(5, 1)] // ERROR_ACCESS_DENIED
    [InlineData(1117, 1)] // ERROR_IO_DEVICE
    public void Only_a_conflict_is_retried(int error, int expectedCalls)
    {
        int calls = 0;

        new SharingRetry(static _ => { }).Run(() => new SystemResult(0, ++calls < 4 ? error : 0));

        Assert.Equal(expectedCalls, calls);
    }

    [Fact]
    public void A_conflict_that_lasts_a_minute_is_reported()
    {
        TimeSpan waited = TimeSpan.Zero;

        SystemResult result = new SharingRetry(pause => waited += pause).Run(static () => new SystemResult(0, 32));

        Assert.Equal(32, result.Error);
        Assert.InRange(waited.TotalSeconds, 60, 61);
    }

    [Theory(Skip = "Only Windows has sharing modes.", SkipUnless = nameof(IsWindows))]
    [InlineData("open", FileShare.Read, "a=1 b=2")]
    [InlineData("delete", FileShare.ReadWrite, "b=2")]
    [InlineData("rename", FileShare.ReadWrite, "c=1 b=2")]
    [InlineData("replace", FileShare.ReadWrite, "a=2")]
    [InlineData("replace", FileShare.None, "a=2")]
    public void A_call_succeeds_once_the_reader_has_closed_the_file(string call, FileShare share, string expected)
    {
        File.WriteAllText(_directory["a"], "1");
        File.WriteAllText(_directory["b"], "2");
        using var reader = new FileStream(_directory["a"], FileMode.Open, FileAccess.Read, share);
        var disk = new FileDisk(_directory.Path, new WindowsCalls(new SharingRetry(_ => reader.Dispose())));
        Action act = call switch
        {
            "open" => () => disk.Open("a", DiskAccess.ReadWrite).Dispose(),
            "delete" => () => disk.Delete("a"),
            "rename" => () => disk.Rename("a", "c"),
            _ => () => disk.Rename("b", "a"),
        };

        act();

        Assert.False(reader.CanRead);
        Assert.Equal(
            expected.Split(' ').Order(StringComparer.Ordinal),
            disk.ListFiles("").Select(name => $"{name}={File.ReadAllText(_directory[name])}")
        );
    }

    [Fact(Skip = "Only Windows has sharing modes.", SkipUnless = nameof(IsWindows))]
    public void A_target_that_can_never_be_replaced_fails_without_waiting()
    {
        File.WriteAllText(_directory["a"], "1");
        Directory.CreateDirectory(_directory["b"]);
        var retry = new SharingRetry(static _ => Assert.Fail("The call waited."));
        var disk = new FileDisk(_directory.Path, new WindowsCalls(retry));

        Assert.Equal(DiskError.Denied, Assert.Throws<DiskException>(() => disk.Rename("a", "b")).Error);
    }
}
