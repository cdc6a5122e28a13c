using System.Globalization;
using System.Runtime.InteropServices;
using Graft.Testing;

namespace Graft.Run.Tests.Directories;

public sealed class LinuxLocalTreeTests
{
    private delegate int Duplicate(int descriptor);

    [Fact]
    public void A_closed_directory_is_unlocked_although_a_starting_child_still_has_its_descriptor()
    {
        Prerequisite.RequireLinuxX64();
        string path = Directory.CreateTempSubdirectory("graft-tree-").FullName;
        ProgramRoot[] roots = [new ProgramRoot("data", path)];
        int copy;
        using (new LinuxLocalTree(roots, isReplicated: false))
        {
            // Like fork, dup shares the open file description.
            nint dup = NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "dup");
            copy = Marshal.GetDelegateForFunctionPointer<Duplicate>(dup)(FindDescriptor(path));
        }

        Exception? refusal = Record.Exception(() => new LinuxLocalTree(roots, isReplicated: false).Dispose());

        FileCalls.Close(copy);
        Directory.Delete(path);
        Assert.True(copy >= 0);
        Assert.Null(refusal);
    }

    private static int FindDescriptor(string path)
    {
        string link = Directory
            .EnumerateDirectories("/proc/self/fd")
            .First(each => new DirectoryInfo(each).LinkTarget == path);
        return int.Parse(Path.GetFileName(link), CultureInfo.InvariantCulture);
    }
}
