using Graft.Tests.Support;

namespace Graft.Server.Tests;

public sealed class RevokedSessionsTests
{
    [Fact]
    public void A_full_list_forgets_no_logout_even_after_a_restart()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("graft-revoked-");
        var time = new VirtualTime();
        DateTimeOffset Expiry(int hours) =>
            DateTimeOffset.FromUnixTimeSeconds(time.GetUtcNow().AddHours(hours).ToUnixTimeSeconds());
        var revoked = new RevokedSessions(directory.FullName, time, capacity: 2);

        Array.ForEach([1, 2, 3], number => revoked.Add((ulong)number, Expiry(number)));
        var restarted = new RevokedSessions(directory.FullName, time, capacity: 2);
        directory.Delete(recursive: true);

        Assert.All([1, 2, 3], number => Assert.True(restarted.Has((ulong)number, Expiry(number))));
        Assert.False(restarted.Has(4, Expiry(2)));
    }
}
