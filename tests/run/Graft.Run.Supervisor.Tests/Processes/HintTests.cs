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

    [Fact]
    public void Renames_and_deletions_are_reported_with_their_tree_paths_and_process()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-B",
            "-c",
            """
            import ctypes, os, threading
            def work():
                os.mkdir("current/a")
                with open("current/a/../a/new", "x") as file: os.fsync(file)
                os.symlink("a/target", "current/dangling")
                open("current/dangling", "a").close()
                with open("current/a/table", "a+") as file: file.truncate(0)
                open("current/skipped.log", "w").close()
                directory = os.open("volume/site/a", os.O_RDONLY)
                os.rename("new", "renamed", src_dir_fd=directory, dst_dir_fd=directory)
                os.unlink("current/dangling")
                os.mkdir("current/b")
                for old, new in (b"../b", b"../a"), (b"../b", b"table"), (b"table", b"../b"):
                    assert ctypes.CDLL(None).renameat2(directory, old, directory, new, 0) == -1
                assert ctypes.CDLL(None).renameat2(directory, b"../b", directory, b"missing", 2) == -1
                os.rmdir("current/b/")
                assert ctypes.CDLL(None).remove(b"current/a") == -1
                ctypes.CDLL(None).renameat2(directory, b"renamed", directory, b"table", 2)
                os.truncate("current/a/table", 0)
            threading.Thread(target=work).start()
            print(os.getpid())
            """
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Equal(
            [
                "Removing site/a/new",
                "RenamingFileTo site/a/renamed",
                "Removing site/dangling",
                "Removing site/b",
                "RemovingDirectory site/b",
                "Removing site/a/renamed",
                "Removing site/a/table",
                "Exchanging site/a/table",
            ],
            node.Hints.Select(static hint => $"{hint.Kind} {hint.Path}")
        );
        Assert.Equal(node.Output, $"{node.HintProcess}\n");
        Assert.Empty(node.Found);
    }

    [Fact]
    public void The_target_of_a_renamed_file_is_reported_if_it_stays_replicated()
    {
        using NodeDouble node = _folder.Start("sh", "-c", "cd current && echo > a && mv a b && mv b b.log");

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Equal(MessageHeader.Yes, node.HelloFlags);
        Assert.Equal(
            ["Removing site/a", "RenamingFileTo site/b", "Removing site/b", "MovingOut site/b"],
            node.Hints.Select(static hint => $"{hint.Kind} {hint.Path}")
        );
    }

    [Fact]
    public void Renames_of_directories_and_deletions_through_a_bind_mount_are_reported()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-B",
            "-c",
            """
            import ctypes, os
            libc = ctypes.CDLL(None)
            for name in "alias", "current/a", "current/b", "current/c": os.mkdir(name)
            os.symlink("x", "current/link")
            # CLONE_NEWNS, MS_REC | MS_PRIVATE, and MS_BIND.
            if libc.unshare(0x20000) or libc.mount(None, b"/", None, 0x44000, None): exit(77)
            assert libc.mount(b"current", b"alias", None, 0x1000, None) == 0
            os.unlink("alias/link")
            os.rename("alias/a", "alias/b")
            libc.renameat2(-100, b"current/b", -100, b"current/c", 2)
            os.rename("current/c", "current/d")
            os.rename("current/d", "current/d.log")
            for name in "current/e", "current/f": os.symlink("x", name)
            libc.renameat2(-100, b"current/e", -100, b"current/f", 2)
            # An exchange between two mounts fails, whichever side is replicated.
            for name in "outside", "current/g": os.mkdir(name)
            assert libc.renameat2(-100, b"alias/g", -100, b"outside", 2) == -1
            assert libc.renameat2(-100, b"outside", -100, b"alias/g", 2) == -1
            os.rmdir("current/g")
            """
        );

        int code = node.WaitForExit();

        Assert.SkipWhen(code == 77, "Only root mounts file systems.");
        Assert.Equal((0, ""), (code, node.Errors));
        Assert.Equal(
            [
                "Removing site/link",
                "Removing site/a",
                "RenamingTo site/b",
                "Removing site/b",
                "Removing site/c",
                "Exchanging site/c",
                "Removing site/c",
                "RenamingTo site/d",
                "Removing site/d",
                "MovingOut site/d",
                "Removing site/e",
                "Removing site/f",
                "Exchanging site/f",
                "Removing site/g",
                "MovingOut site/g",
                "RenameFailed site/g",
                "Removing site/g",
                "MovingOut site/g",
                "RenameFailed site/g",
                "Removing site/g",
            ],
            node.Hints.Where(static hint => hint.Kind != HintKind.RemovingDirectory)
                .Select(static hint => $"{hint.Kind} {hint.Path}")
        );
    }

    [Fact]
    public void The_hint_of_a_deletion_has_the_inode_number()
    {
        using NodeDouble node = _folder.Start(
            "python3",
            "-B",
            "-c",
            """
            import os
            os.symlink("x", "current/a")
            print(os.lstat("current/a").st_ino % 2**31)
            os.unlink("current/a")
            """
        );

        Assert.Equal((0, ""), (node.WaitForExit(), node.Errors));

        Assert.Equal((HintKind.Removing, "site/a"), node.Hints[^1]);
        Assert.Equal(node.Output, $"{node.HintProcess}\n");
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
