using System.Text;

namespace Graft.Run.Supervisor;

internal static unsafe partial class Linux
{
    /// <summary>Changes a file's owner without following a link. An ID of <c>uint.MaxValue</c> is left as is.</summary>
    internal static bool TrySetOwner(string path, uint user, uint group)
    {
        fixed (byte* text = Encoding.UTF8.GetBytes($"{path}\0"))
        {
            return Call(SystemCall.LinkOwner, (nint)text, (nint)user, (nint)group) == 0;
        }
    }
}
