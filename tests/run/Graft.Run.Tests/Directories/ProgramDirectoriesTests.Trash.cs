using Graft.Run.Files;

namespace Graft.Run.Tests.Directories;

// The trash, with the file system's own inode numbers and birth times.
public sealed partial class ProgramDirectoriesTests
{
    [Fact]
    public async Task Deleted_files_stay_deleted_on_the_next_machine_until_they_are_restored()
    {
        _first.Write("album/photo", "1");
        _first.Write("moved/file", "2");
        await _first.StartAsync();
        Directory.Move(_first["moved"], Path.Join(_first.Home, "moved"));
        Directory.Delete(_first["album"], recursive: true);
        await _first.CommitAsync();
        await _first.Directories.EndRunAsync(mayFlush: false);
        await _second.StartAsync();
        Assert.Empty(Directory.GetFileSystemEntries(_second.Root.Path));
        await _second.StopAsync();

        await TrashRestoration
            .Select(_log.Machine.Tree, TimeSpan.FromHours(1), TimeProvider.System.GetUtcNow())
            .ApplyAsync(await _log.BeginRunAsync(), TimeProvider.System);
        await _second.StartAsync();

        Assert.Equal(("1", "2"), (_second.Read("album/photo"), _second.Read("moved/file")));
        Assert.Empty(_second.ReadAside());
    }

    [Fact]
    public async Task A_backup_after_a_wipe_omits_the_trash_and_its_restore_ends_the_wait()
    {
        _first.Write("photo", "1");
        await _first.StartAsync();
        File.Delete(_first["photo"]);
        await _first.CommitAsync();
        Directory.Delete(_first.Root.Path);
        await _first.StopAsync();
        Assert.True(Trash.AwaitsRestore(_log.Machine.Tree));
        Assert.Null(ProgramData.WhyIncomplete(_log.Machine.Tree));

        TreeItem[] items = [.. TreeItem.List(_log.Machine.Tree, default)];
        await new TreeRestore(await _log.BeginRunAsync(), _log.Machine, CancellationToken.None).ReplaceRootsAsync(
            items,
            items.ToDictionary(static item => item.Path, static item => item.Kind)
        );

        Assert.Equal(["data"], items.Select(static item => item.Path.ToString()));
        Assert.Equal((false, 1), (_log.Machine.Tree.IsRestoring, _log.Machine.Tree.TrashSize.Files));
    }

    [Fact]
    public async Task The_application_restarts_with_the_clusters_files_after_a_rename_has_replaced_its_directory()
    {
        _first.Write("photo", "1");
        _first.Write("session", "2");
        await _first.StartAsync();
        File.Delete(_first["session"]);
        await _first.CommitAsync();

        Directory.Move(_first.Root.Path, Path.Join(_first.Home, "previous"));
        Directory.CreateDirectory(_first.Root.Path);
        await _first.StopAsync();
        Assert.False(_log.Machine.Tree.IsRestoring);
        await _first.StartAsync();

        Assert.Equal("1", _first.Read("photo"));
    }

    [Fact]
    public async Task The_trash_of_release_0_6_is_part_of_a_backup_and_returns_before_the_next_run()
    {
        _first.Write("album/photo", "1");
        await _first.StartAsync();
        await _first.StopAsync();
        PageRun run = await _log.BeginRunAsync();
        TreeBatch batch = run.NewBatch();
        batch.TryAddDirectory(TreePath.Trash, default);
        batch.TryAddDirectory(TreePath.Of(".graft-trash/data"), default);
        batch.TryAddMove(TreePath.Of("data/album"), TreePath.Of(".graft-trash/data/album"));
        await run.SendAsync(batch);

        string[] backup =
        [
            .. TreeItem.List(_log.Machine.Tree, default).Select(static each => $"{each.Path}:{each.Size}"),
        ];
        await _second.StartAsync();

        Assert.Equal(["data:0", "data/album:0", "data/album/photo:1"], backup);
        Assert.Equal("1", _second.Read("album/photo"));
    }

    [Fact]
    public async Task A_run_without_directories_deletes_the_trash()
    {
        _first.Write("photo", "1");
        await _first.StartAsync();
        File.Delete(_first["photo"]);
        await _first.StopAsync();
        Assert.Equal(1, _log.Machine.Tree.TrashSize.Files);

        await DroppedRoots.MarkAsync(await _log.BeginRunAsync(), _log.Machine.Tree, []);

        Assert.Equal(0, _log.Machine.Tree.TrashSize.Files);
    }
}
