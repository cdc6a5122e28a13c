namespace Graft.Run.Supervisor.Tests;

/// <summary>Tests what the supervisor reports and refuses for replicated directories.</summary>
public sealed class HintTests : IDisposable
{
    private readonly ProgramFolder _folder = new();

    public HintTests()
    {
        Directory.CreateDirectory(Path.Join(_folder.Folder, "volume/site"));
        Directory.CreateSymbolicLink(Path.Join(_folder.Folder, "current"), "volume/site");
        _folder.Options = ["--files", $"site={_folder.Folder}/current", "--track-writes", "--exclude", "*.log"];
    }

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Deletions_and_renames_are_announced_only_to_a_node_of_release_0_6(bool isLegacy)
    {
        _folder.IsLegacy = isLegacy;
        using NodeDouble node = _folder.Start(
            "python3",
            "-B",
            "-c",
            """
            import ctypes, os
            os.chdir("current"); os.mkdir("d")
            for name in "a", "b": os.symlink("x", name)
            os.rename("a", "d/a"); os.rename("d", "e")
            assert ctypes.CDLL(None).renameat2(-100, b"b", -100, b"e/a", 2) == 0
            os.rename("e/a", "a.log"); os.unlink("a.log"); os.rmdir("e")
            print(os.lstat("b").st_ino % 2**31); os.unlink("b")
            """
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        // The numbers are those of release 0.6.0, which also requires the flag.
        Assert.Equal(
            isLegacy ? "4 a, 14 d/a, 4 d, 11 d, 9 e, 4 b, 4 e/a, 10 e/a, 4 e/a, 15 e/a, 4 e, 11 e, 4 b" : "",
            string.Join(", ", node.Hints.Select(static hint => $"{(int)hint.Kind} {hint.Path["site/".Length..]}"))
        );
        Assert.Equal((MessageHeader.Yes, isLegacy), (node.HelloFlags, node.Output == $"{node.HintProcess}\n"));
    }

    [Fact]
    public void A_link_is_reported_with_its_inode_number()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-B",
            "-c",
            """
            import os
            open("current/once", "w").close()
            os.link("current/once", "outside")
            draft = os.open("current", os.O_TMPFILE | os.O_WRONLY)
            os.link(f"/proc/self/fd/{draft}", "upload", dst_dir_fd=os.open("current", os.O_RDONLY))
            print(os.fstat(draft).st_ino % 2**31)
            """
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Equal(
            ["Linked site/once", "Linked ", "Linked site/upload"],
            node.Hints.Select(static hint => $"{hint.Kind} {hint.Path}")
        );
        Assert.Equal(node.Output, $"{node.HintProcess}\n");
    }

    [Fact]
    [Trait("Tier", "All")]
    public void A_file_that_might_become_a_database_causes_no_close_event_while_it_is_being_written()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            """
            import ctypes, os, select
            IN_CLOSE_WRITE = 8
            libc = ctypes.CDLL(None)
            events = libc.inotify_init()
            libc.inotify_add_watch(events, b"volume/site", IN_CLOSE_WRITE)
            upload = os.open("current/upload", os.O_RDWR | os.O_CREAT)
            os.write(upload, b"first part")
            print(len(select.select([events], [], [], 0)[0]))
            os.close(upload)
            print(len(select.select([events], [], [])[0]))
            """
        );

        Assert.Equal((0, "0\n1\n", ""), (node.WaitForExit(), node.Output, node.Errors));
    }

    [Fact]
    [Trait("Tier", "All")]
    public void No_hint_is_lost_while_the_node_is_not_reading()
    {
        _folder.PauseTimers();
        _folder.IsLegacy = true;
        const int Count = 2500;
        using NodeDouble node = _folder.Start(
            "python3",
            "-c",
            $"""
            import os, sys
            directory = "current" + ("/" + "d" * 250) * 12
            os.makedirs(directory)
            print("ready", flush=True)
            sys.stdin.readline()
            for n in range({Count}):
                os.symlink("x", directory + "/link")
                os.unlink(directory + "/link")
                if n == 2000: print("buffer is full", flush=True)
            """
        );
        node.WaitFor(() => node.Output == "ready\n");
        node.Read(false);
        node.Ask("go on");

        node.Read(true);

        Assert.Equal(0, node.WaitForExit());
        Assert.Equal(Count, node.Hints.Count);
    }

    [Fact]
    public void A_replicated_directory_and_the_links_to_it_cannot_be_replaced()
    {
        using NodeDouble node = _folder.Start(
            "sh",
            "-c",
            "rmdir volume/site || echo 1; mv volume/site old || echo 2; mv volume old || echo 3; rm current || echo 4"
        );

        Assert.Equal((0, "1\n2\n3\n4\n"), (node.WaitForExit(), node.Output));
    }
}
