using Graft.Consensus;
using Graft.Network;

namespace Graft.Server.Tests;

/// <summary>
/// Tests the members file that nodes on one machine keep in their data directories, so that a node that lost its data
/// can find its cluster.
/// </summary>
public sealed class MembersFileTests : IDisposable
{
    private static readonly NodeAddress Lost = new("127.0.0.1", 8080);

    private readonly string _root = Directory.CreateTempSubdirectory("graft-members-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("c5\nn2 127.0.0.1:8081\nn1 127.0.0.1:8080\n", true)]
    [InlineData("c5\nn2 127.0.0.1:8081\nn3 127.0.0.1:8082\n", false)]
    [InlineData("c5\nn2 127.0.0.1:8081\nn1 127.0.0.1\n", false)]
    [InlineData("c5\n", false)]
    [InlineData("members:\n- 127.0.0.1:8080\n", false)]
    public void A_cluster_is_found_that_has_a_member_at_the_address(string note, bool isFound)
    {
        Write("b", note);

        MembersFile? found = MembersFile.FindCluster(Path.Join(_root, "a"), Lost);

        string shown = found is null ? "none" : $"{found.Cluster} {found.Members[0].Address}";
        Assert.Equal(isFound ? "c5 127.0.0.1:8081" : "none", shown);
    }

    [Fact]
    public void Another_directory_can_start_fresh_while_the_members_data_exists()
    {
        Write("b", "c5\nn2 127.0.0.1:8081\nn1 127.0.0.1:8080\n");
        Write("a", "c5\nn1 127.0.0.1:8080\nn2 127.0.0.1:8081\n");

        Assert.Null(MembersFile.FindCluster(Path.Join(_root, "other"), Lost));
        Assert.NotNull(MembersFile.FindCluster(Path.Join(_root, "a"), Lost));
    }

    [Fact]
    [Trait("Tier", "All")]
    public async Task A_member_writes_the_members_file_and_deletes_it_on_removal()
    {
        string b = Path.Join(_root, "b");
        await using SqliteServer first = await SqliteServer.StartAsync(
            directory: Path.Join(_root, "a"),
            configure: TestServer.BeCalm
        );
        await using (SqliteServer second = await SqliteServer.StartAsync(first, b))
        {
            MembersFile found = MembersFile.FindCluster(Path.Join(_root, "a"), first.Server.Address)!;
            Assert.Equal(first.Server.Node.Cluster.ToString(), found.Cluster);
            Assert.Equal(
                [second.Server.Address, first.Server.Address],
                found.Members.Select(static member => member.Address)
            );

            await first
                .Server.Node.Group()
                .Roster.ChangeAsync(
                    new MembersRequest(MembershipChange.None.Remove(second.Server.Node.Id)),
                    cancellation: TestContext.Current.CancellationToken
                );
            await second.Server.Node.Removed;
        }

        Assert.False(File.Exists(Path.Join(b, "members")));
    }

    private void Write(string directory, string note)
    {
        string path = Path.Join(_root, directory);
        Directory.CreateDirectory(path);
        File.WriteAllText(Path.Join(path, "members"), note);
    }
}
